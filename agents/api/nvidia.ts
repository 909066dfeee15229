/** The runtime handlers of NVIDIA's container toolkit, such as `nvidia` and `nvidia-cdi`. */
export function isNvidiaHandler(name: string): boolean {
  return /^nvidia(-(cdi|experimental|legacy))?$/.test(name);
}
