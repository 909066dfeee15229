/** PURE. The remedy for cgroup controllers that containers need, and that the kernel lacks. */

/** Raspberry Pi OS boots without the memory controller. */
export function describeMissingControllers(names: readonly string[]): string {
  const parameters = names.map((name) => `cgroup_enable=${name}`).join(" ");
  return `the controller ${names.join(" and ")} is missing, so no container can start: remove ` +
    "cgroup_disable from the kernel's command line (with GRUB: in /etc/default/grub, then run " +
    `update-grub), or on a Raspberry Pi append ${parameters} to the line in ` +
    "/boot/firmware/cmdline.txt, and reboot";
}
