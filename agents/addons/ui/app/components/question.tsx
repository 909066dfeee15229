/** The frame of each question before an action. */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Action } from "../actions.ts";
import { Button, Form } from "./button.tsx";
import type { Subject } from "../data/write.ts";

export interface QuestionProps {
  readonly action: Action;
  readonly subjects: readonly Subject[];
  /** The subjects, as text. */
  readonly names: string;
  readonly onAnswer: (value: string) => void;
  readonly onCancel: () => void;
}

interface FrameProps extends QuestionProps {
  /** The answer that the button gives; null disables it. */
  readonly value: string | null;
  readonly isWide?: boolean;
  readonly children: ComponentChildren;
}

/** The second half of a double click on a dialog's button would hit the page behind the dialog. */
function ignoreRepeatedClicks(): void {
  const ignore = (event: MouseEvent) => {
    if (event.detail < 2) return removeEventListener("click", ignore, { capture: true });
    event.preventDefault();
    event.stopPropagation();
  };
  addEventListener("click", ignore, { capture: true });
}

export function Question({ action, children, isWide, onAnswer, onCancel, value }: FrameProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    dialog.current?.showModal();
    return ignoreRepeatedClicks;
  }, []);
  return (
    <dialog
      ref={dialog}
      class={isWide ? "drain" : undefined}
      onCancel={onCancel}
      aria-label={action.label}
    >
      <Form onSubmit={() => value !== null && onAnswer(value)}>
        {children}
        <div class="buttons">
          <Button onPress={onCancel}>Cancel</Button>
          <Button disabled={value === null}>{action.label}</Button>
        </div>
      </Form>
    </dialog>
  );
}
