// One gesture starts one action. A double click is one gesture, and so is Enter that is held or pressed twice in a row.
import { useRef, useState } from "react";

const REPEAT_MS = 1000;
let lastEnterAt = -Infinity;
let isRepeatedEnter = false;
let entered: EventTarget | null = null;
let clicks = 0;
let pressed: Element | undefined;
let hasTargetChanged = false;

function noteOtherInput() {
  [lastEnterAt, isRepeatedEnter, clicks] = [-Infinity, false, 0];
}

// The first Enter may move the focus. The second must not press what has it then.
function noteKey(event: KeyboardEvent) {
  if (event.key === "Enter") {
    isRepeatedEnter = event.repeat || event.timeStamp - lastEnterAt < REPEAT_MS;
    [lastEnterAt, clicks] = [event.timeStamp, 0];
    if (!isRepeatedEnter) entered = event.target;
    else if (event.target !== entered) event.preventDefault();
  } else if (event.key !== "Control" && event.key !== "Meta") noteOtherInput();
}

function notePress(event: MouseEvent) {
  noteOtherInput();
  const target =
    event.target instanceof Element ? (event.target.closest("button, a, label, tr") ?? event.target) : undefined;
  [hasTargetChanged, pressed] = [target !== pressed, target];
}

// The first click may open or close a dialog. The second must not press what has then come under the pointer.
function noteClick(event: MouseEvent) {
  clicks = event.detail;
  if (clicks < 2 || !hasTargetChanged) return;
  event.preventDefault();
  event.stopPropagation();
}

addEventListener("keydown", noteKey, true);
addEventListener("keyup", () => (isRepeatedEnter = false), true);
addEventListener("mousedown", notePress, true);
addEventListener("input", noteOtherInput, true);
addEventListener("click", noteClick, true);

/** Whether the event that is being handled is the second half of a gesture. */
export const isRepeatedGesture = () => isRepeatedEnter || clicks > 1;

/** Returns a function that starts `work`, unless it still runs or the gesture is a repeat, and whether it runs. */
export function useOnce<Arguments extends unknown[]>(
  work: (...values: Arguments) => Promise<unknown>,
): [start: (...values: Arguments) => Promise<void>, isBusy: boolean] {
  // The state alone would let a second event through before the next render.
  const isRunning = useRef(false);
  const [isBusy, setBusy] = useState(false);
  const start = async (...values: Arguments) => {
    if (isRunning.current || isRepeatedGesture()) return;
    isRunning.current = true;
    setBusy(true);
    try {
      await work(...values);
    } finally {
      isRunning.current = false;
      setBusy(false);
    }
  };
  return [start, isBusy];
}
