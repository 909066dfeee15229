/** The commands of `balsa`: the purpose of each, and the file that is loaded when it is called. */
import type { CommandList } from "./command.ts";

export const COMMANDS: CommandList = {
  up: {
    summary: "Start a cluster on this machine and keep it running until Ctrl-C",
    load: () => import("./up.ts"),
  },
  setup: {
    summary: "Make this machine a cluster, or join it to one, with systemd services",
    needsLinux: true,
    load: () => import("./setup.ts"),
  },
  teardown: {
    summary: "Remove the services, containers and network of this machine",
    needsLinux: true,
    load: () => import("./teardown.ts"),
  },
  upgrade: {
    summary: "Upgrade all machines of the cluster to a release archive, or undo that",
    needsLinux: true,
    load: () => import("./upgrade.ts"),
  },
  "storage-version": {
    summary: "Show or raise the format in which the cluster stores its objects",
    load: () => import("./storage_version.ts"),
  },
  server: {
    summary: "Run a server of the cluster on this machine: control plane and store member",
    needsLinux: true,
    load: () => import("./server.ts"),
  },
  agent: {
    summary: "Run this machine as a node; it joins the cluster with a token",
    needsLinux: true,
    load: () => import("./agent.ts"),
  },
  "token create": {
    summary: "Create a token for joining the cluster",
    load: () => import("./token/create.ts"),
  },
  "token list": {
    summary: "List the join tokens",
    load: () => import("./token/list.ts"),
  },
  "token delete": {
    summary: "Delete a join token, so that it can no longer be used",
    load: () => import("./token/delete.ts"),
  },
  "token rotate": {
    summary: "Replace a join token with a new one for the same role",
    load: () => import("./token/rotate.ts"),
  },
  "member list": {
    summary: "List the servers of the cluster and their addresses",
    load: () => import("./member/list.ts"),
  },
  "member remove": {
    summary: "Remove a server from the cluster, running or not",
    load: () => import("./member/remove.ts"),
  },
  "member reset": {
    summary: "Continue with this server alone, after a loss of quorum or with damaged data",
    load: () => import("./member/reset.ts"),
  },
  apiserver: {
    summary: "Run an API server on an external etcd or Balsa store",
    load: () => import("./apiserver.ts"),
  },
  envtest: {
    summary: "Write a replacement for the etcd and kube-apiserver that envtest starts",
    load: () => import("./envtest.ts"),
  },
  "controller-manager": {
    summary: "Run the controller manager as its own process, with leader election",
    load: () => import("./controller_manager.ts"),
  },
  scheduler: {
    summary: "Run the scheduler as its own process, with leader election",
    load: () => import("./scheduler.ts"),
  },
  kubelet: {
    summary: "Run this machine as a node of a cluster whose API server runs elsewhere",
    needsLinux: true,
    load: () => import("./kubelet.ts"),
  },
  install: {
    summary: "Install a server or an agent as a systemd service",
    needsLinux: true,
    load: () => import("./install.ts"),
  },
  uninstall: {
    summary: "Remove the files that balsa install created",
    needsLinux: true,
    load: () => import("./uninstall.ts"),
  },
  cleanup: {
    summary: "Remove containers, networks, rules and mounts that up or an agent left",
    needsLinux: true,
    load: () => import("./cleanup.ts"),
  },
  check: {
    summary: "Check this machine: kernel, ports, clock, cgroups, certificates, disk",
    needsLinux: true,
    load: () => import("./check.ts"),
  },
  status: {
    summary: "Show the state of a cluster: problems, and how to solve them",
    load: () => import("./status.ts"),
  },
  "certificate check": {
    summary: "Show when the certificates of a server expire",
    load: () => import("./certificate/check.ts"),
  },
  "certificate rotate": {
    summary: "Reissue all certificates of a server, even while it runs",
    load: () => import("./certificate/rotate.ts"),
  },
  "certificate rotate-ca": {
    summary: "Replace the CA of a cluster while it runs, or renew all CAs",
    load: () => import("./certificate/rotate_ca.ts"),
  },
  "secrets-encrypt status": {
    summary: "Show which keys encrypt the Secrets in the store",
    load: () => import("./secrets_encrypt/status.ts"),
  },
  "secrets-encrypt enable": {
    summary: "Encrypt Secrets in the store, while the cluster runs",
    load: () => import("./secrets_encrypt/enable.ts"),
  },
  "secrets-encrypt rotate": {
    summary: "Replace the key that encrypts Secrets, while the cluster runs",
    load: () => import("./secrets_encrypt/rotate.ts"),
  },
  "config show": {
    summary: "Show the settings from file and environment, with the source of each",
    load: async () => {
      const { showCommand } = await import("./config/show.ts");
      return { command: showCommand(COMMANDS) };
    },
  },
  "config validate": {
    summary: "Check a configuration file without starting anything",
    load: async () => {
      const { validateCommand } = await import("./config/validate.ts");
      return { command: validateCommand(COMMANDS) };
    },
  },
  "manifests list": {
    summary: "List the manifests and charts that the cluster has stored",
    load: () => import("./manifests/list.ts"),
  },
  "manifests extract": {
    summary: "Write the cluster's manifests and charts to a directory",
    load: () => import("./manifests/extract.ts"),
  },
  "snapshot save": {
    summary: "Save a whole cluster to one encrypted file",
    load: () => import("./snapshot/save.ts"),
  },
  "snapshot list": {
    summary: "List the snapshots of a cluster",
    load: () => import("./snapshot/list.ts"),
  },
  "snapshot prune": {
    summary: "Remove old snapshots",
    load: () => import("./snapshot/prune.ts"),
  },
  "snapshot restore": {
    summary: "Create a data directory from a snapshot, on any machine",
    load: () => import("./snapshot/restore.ts"),
  },
  "snapshot extract": {
    summary: "Decrypt a snapshot into files for other tools, such as etcdutl",
    load: () => import("./snapshot/extract.ts"),
  },
  dns: {
    summary: "Run the cluster's DNS server as its own process",
    load: () => import("./dns.ts"),
  },
  ingress: {
    summary: "Run the ingress proxy, for Ingresses and HTTPRoutes, as its own process",
    load: () => import("./ingress.ts"),
  },
  "kube-proxy": {
    summary: "Run the service proxy of a node as its own process",
    needsLinux: true,
    load: () => import("./kube_proxy.ts"),
  },
  ui: {
    summary: "Serve the web UI on this machine for the cluster of a kubeconfig",
    load: () => import("./ui.ts"),
  },
  explain: {
    summary: "Explain a scheduling decision: nodes that were filtered out, scores of the rest",
    load: () => import("./explain.ts"),
  },
  record: {
    summary: "Record a cluster's nodes, pods and bindings for balsa simulate, until Ctrl-C",
    load: () => import("./record.ts"),
  },
  simulate: {
    summary: "Compare scheduling policies on a trace, a recording or a cluster, in virtual time",
    load: () => import("./simulate.ts"),
  },
  benchmark: {
    summary: "Measure Balsa's scheduler and any other on the same workloads, and write a report",
    needsLinux: true,
    load: () => import("./benchmark.ts"),
  },
  "trace describe": {
    summary: "Summarise the nodes and pods of a trace",
    load: () => import("./trace/describe.ts"),
  },
  "trace sample": {
    summary: "Write a part of a trace to a small file",
    load: () => import("./trace/sample.ts"),
  },
  "trace synthesise": {
    summary: "Generate a trace of any size that resembles another one",
    load: () => import("./trace/synthesise.ts"),
  },
  fork: {
    summary: "Copy a cluster into a simulation that kubectl can change",
    load: () => import("./fork/create.ts"),
  },
  "fork advance": {
    summary: "Let virtual time pass in a fork",
    load: () => import("./fork/advance.ts"),
  },
  "fork diff": {
    summary: "Show the pending, moved and restarted pods of a fork",
    load: () => import("./fork/diff.ts"),
  },
  "fork list": {
    summary: "List the forks and their kubeconfigs",
    load: () => import("./fork/list.ts"),
  },
  "fork ui": {
    summary: "Print a link to the web UI of a fork",
    load: () => import("./fork/ui.ts"),
  },
  "fork discard": {
    summary: "End a fork and delete its kubeconfig",
    load: () => import("./fork/discard.ts"),
  },
  "advise fit": {
    summary: "Check whether pods would fit into a cluster, and what prevents it",
    load: () => import("./advise/fit.ts"),
  },
  "advise nodes": {
    summary: "Find nodes that can be removed, the savings, and the steps",
    load: () => import("./advise/nodes.ts"),
  },
  "advise resilience": {
    summary: "Find the workloads that go down if a node or zone fails, or in an upgrade",
    load: () => import("./advise/resilience.ts"),
  },
  "advise start": {
    summary: "Estimate when a pending pod or Job will start",
    load: () => import("./advise/start.ts"),
  },
  "advise apply": {
    summary: "Simulate the rollout of manifests in a copy of the cluster",
    load: () => import("./advise/apply.ts"),
  },
  "experiment run": {
    summary: "Run the policies of an experiment file on its workloads; write tables and figures",
    load: () => import("./experiment/run.ts"),
  },
  "experiment merge": {
    summary: "Join the parts of an experiment that ran on several machines",
    load: () => import("./experiment/merge.ts"),
  },
  "experiment job": {
    summary: "Print an Indexed Job that runs an experiment on a Kubernetes cluster",
    load: () => import("./experiment/job.ts"),
  },
  "experiment pack": {
    summary: "Create a directory with everything needed to reproduce an experiment",
    load: () => import("./experiment/pack.ts"),
  },
  "experiment verify": {
    summary: "Repeat a packed experiment, and compare its results bit for bit",
    load: () => import("./experiment/verify.ts"),
  },
  "experiment env": {
    summary: "Let a program choose nodes step by step, over JSON lines",
    load: () => import("./experiment/env.ts"),
  },
  "experiment score": {
    summary: "Score a scheduling policy as JSON, within time and memory limits",
    needsLinux: true,
    load: () => import("./experiment/score.ts"),
  },
  completion: {
    summary: "Print a script that completes commands and flags in bash, zsh or fish",
    load: async () => {
      const { completionCommand } = await import("./completion.ts");
      return { command: completionCommand(COMMANDS) };
    },
  },
  version: {
    summary: "Print the versions of Balsa and of the Kubernetes API it serves",
    load: () => import("./version.ts"),
  },
};

/** Commands that only Balsa's services start. */
export const INTERNAL: CommandList = {
  "upgrade-step": {
    summary: "Restart a service with another release",
    needsLinux: true,
    load: async () => ({ command: (await import("./internal.ts")).upgradeStep }),
  },
  "traffic": {
    summary: "Serve the DNS queries and Ingresses of an installed node",
    needsLinux: true,
    load: async () => ({ command: (await import("./internal.ts")).traffic }),
  },
  "connect-paths": {
    summary: "Try network paths for balsa check, in the namespace of a pod",
    needsLinux: true,
    load: async () => ({ command: (await import("./internal.ts")).connectPaths }),
  },
};
