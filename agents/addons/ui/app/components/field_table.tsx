/** Fields with their values on two sides. */
import type { FieldRow } from "../fields.ts";
import { withVisibleMarks } from "../formats.ts";

export interface FieldTableProps {
  readonly label: string;
  readonly sides: readonly [string, string];
  readonly rows: readonly FieldRow[];
  /** True for a Secret whose values the user has not requested. */
  readonly isMasked?: boolean;
}

export function FieldTable({ isMasked, label, rows, sides }: FieldTableProps) {
  const textOf = (value: unknown) => {
    if (value === undefined) return "not set";
    if (isMasked) return "hidden";
    return withVisibleMarks(typeof value === "string" && value || JSON.stringify(value));
  };
  return (
    <div class="fields report" role="region" aria-label={label} tabIndex={0}>
      <table class="numbers">
        <thead>
          <tr>{["Field", ...sides].map((it) => <th key={it}>{it}</th>)}</tr>
        </thead>
        <tbody>
          {rows.map(([path, ...values]) => (
            <tr key={path}>
              <td>{withVisibleMarks(path)}</td>
              {values.map((value, at) => <td key={at}>{textOf(value)}</td>)}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
