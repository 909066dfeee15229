/**
 * PURE. Converts millicores to the kernel's units.
 * Source: MilliCPUToShares, MilliCPUToQuota of pkg/kubelet/cm/helpers_linux.go (v1.36).
 */

export const CPU_PERIOD_MICROS = 100_000;
const SHARES_PER_CPU = 1024;
const LEAST_SHARES = 2;
const MAX_SHARES = 262_144;
const LEAST_QUOTA_MICROS = 1_000;

/** The weight of a request. */
export function cpuShares(cpuMilli: number): number {
  const shares = Math.floor(cpuMilli * SHARES_PER_CPU / 1000);
  return Math.min(MAX_SHARES, Math.max(LEAST_SHARES, shares));
}

/** Microseconds of each period that a limit allows; 0 = no limit. */
export function cpuQuotaMicros(cpuMilli: number): number {
  if (cpuMilli === 0) return 0;
  return Math.max(LEAST_QUOTA_MICROS, Math.floor(cpuMilli * CPU_PERIOD_MICROS / 1000));
}
