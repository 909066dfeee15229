/** Tests the installation of the release archive on Debian 13 in QEMU. */
import { testDebian } from "./guest/steps.ts";

testDebian("installation");
