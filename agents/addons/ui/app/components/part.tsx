/** Confines an error while drawing to one part of a page: the other parts stay usable. */
import type { ComponentChildren } from "preact";
import { useErrorBoundary } from "preact/hooks";

export interface PartProps {
  /** The subject of the message, such as `The summary`. */
  readonly name: string;
  readonly children: ComponentChildren;
}

export function Part({ children, name }: PartProps) {
  const [error, retry] = useErrorBoundary((caught) => console.error(caught));
  if (!error) return <>{children}</>;
  return (
    <p class="problem" role="alert">
      {name} can't be shown: {error.message ?? String(error)}{" "}
      <button type="button" onClick={retry}>Try again</button>
    </p>
  );
}
