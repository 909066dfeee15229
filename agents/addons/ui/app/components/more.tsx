/** The end of a list that is cut. */

export interface MoreProps {
  /** The number of the missing items; 0 or less = none. */
  readonly count: number;
  readonly noun: string;
}

export function More({ count, noun }: MoreProps) {
  if (count <= 0) return null;
  return <p class="soft">{count} {count === 1 ? `${noun} is` : `${noun}s are`} not shown.</p>;
}
