/** Tests an installed Debian 13 in QEMU through a reboot, a power cut and `balsa teardown`. */
import { testDebian } from "../../machine/guest/steps.ts";

testDebian("installation, restarts and removal");
