/**
 * PURE. Resources that are reserved for the system and for Kubernetes; pods get the rest.
 * Source: pkg/kubelet/cm/node_container_manager_linux.go (v1.36).
 */
import { milliOf, unitsOf } from "../../api/quantity.ts";

export interface Reserved {
  readonly cpuMilli: number;
  readonly memoryBytes: number;
  readonly diskBytes: number;
  readonly processes: number;
}

export const NOTHING_RESERVED: Reserved = {
  cpuMilli: 0,
  memoryBytes: 0,
  diskBytes: 0,
  processes: 0,
};

/** Amounts by resource: `cpu` to `200m`, and so on. */
export type ReservedAmounts = Readonly<Record<string, string>>;

/** Resources that `--kube-reserved` and `--system-reserved` can name. */
export const RESERVABLE = ["cpu", "memory", "ephemeral-storage", "pid"] as const;

export function sumReserved(...all: readonly ReservedAmounts[]): Reserved {
  const sum = (read: (amounts: ReservedAmounts) => number) =>
    all.reduce((total, amounts) => total + read(amounts), 0);
  return {
    cpuMilli: sum(({ cpu }) => milliOf(cpu)),
    memoryBytes: sum(({ memory }) => unitsOf(memory)),
    diskBytes: sum((amounts) => unitsOf(amounts["ephemeral-storage"])),
    processes: sum(({ pid }) => unitsOf(pid)),
  };
}

/** @returns the problem, or null */
export function reservationProblem(
  { cpuMilli, memoryBytes }: Reserved,
  machine: { readonly cpus: number; readonly memoryBytes: number },
): string | null {
  if (cpuMilli > machine.cpus * 1000) {
    return `${cpuMilli}m of cpu are reserved, and this machine has ${machine.cpus}`;
  }
  if (memoryBytes <= machine.memoryBytes) return null;
  return `${memoryBytes} bytes of memory are reserved, and this machine has ${machine.memoryBytes}`;
}
