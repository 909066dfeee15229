# The two scripts of .ci/run for each change, and five hours of the soak once a week.
# Unverified: these scripts have never run on GitHub's machines.
name: test
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  # Unit tests, format, lint, types and simulations.
  newcomer:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: sudo env "PATH=$PATH" bash .ci/test_as_newcomer

  tools:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      # The tools are packages of Debian 12.
      image: node:20-bookworm
      # Tests create namespaces, cgroups and loop devices.
      options: --privileged --init --cgroupns=host
      # A runtime's overlay mounts can't be on the container's own overlay.
      volumes: ["/dev:/dev", "/tmp", "/var/tmp"]
    env:
      IS_SOAK: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
    steps:
      - uses: actions/checkout@v4
        with:
          # The tests of upgrades build the previous release from its commit.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      # Tests clone the checkout, which git allows only its owner.
      - run: chown -R root .
      - if: env.IS_SOAK == 'false'
        run: bash .ci/test_with_tools --ci clients node machine
      - if: env.IS_SOAK == 'true'
        run: bash .ci/test_with_tools --minutes 300 soak
