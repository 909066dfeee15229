/**
 * Tests the release archive on a Debian 13 in QEMU that has Docker, podman and firewalls.
 * `tests/machine/shared/` has the faster form in namespaces.
 */
import { OTHER_PROGRAMS, PORTS, RUNTIME, STEPS } from "../../machine/guest/sharing.ts";
import { GUEST_NEEDS, withGuest } from "../../machine/guest/with_guest.ts";
import { systemTest } from "../../system/tools.ts";
import { requiredStep } from "../../time_limit.ts";

systemTest(
  "a cluster shares Debian 13 with other programs, and survives its changes",
  GUEST_NEEDS,
  (t) =>
    withGuest({ runtime: RUNTIME, ports: PORTS, additions: OTHER_PROGRAMS }, async (guest) => {
      const site = { guest };
      for (const [name, step] of Object.entries(STEPS)) {
        await requiredStep(t, name, () => step(site));
      }
    }),
);
