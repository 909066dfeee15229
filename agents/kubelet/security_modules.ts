/** Detects the security modules of this machine's kernel. */

async function read(path: string): Promise<string> {
  return await Deno.readTextFile(path).then((text) => text.trim(), () => "");
}

type SecurityModules = { readonly hasAppArmor: boolean; readonly hasSELinux: boolean };

let known: Promise<SecurityModules> | undefined;

/** A kernel keeps them for as long as it runs. */
export function readSecurityModules(): Promise<SecurityModules> {
  return known ??= look();
}

async function look(): Promise<SecurityModules> {
  const [appArmor, enforce] = await Promise.all([
    read("/sys/module/apparmor/parameters/enabled"),
    read("/sys/fs/selinux/enforce"),
  ]);
  return { hasAppArmor: appArmor === "Y", hasSELinux: enforce !== "" };
}
