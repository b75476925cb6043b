/** Timers that are rounded to common instants. Waking up costs more CPU time than a check, so checks run in groups. */

/** A timer is late by at most this much, and by at most a twentieth of its delay. */
const slotMaxMs = 128;

const slots = new Map<number, (() => void)[]>();

export function after(delayMs: number, action: () => void): void {
  const slotMs = Math.min(slotMaxMs, 2 ** Math.floor(Math.log2(Math.max(1, delayMs / 20))));
  const now = performance.now();
  const due = Math.ceil((now + delayMs) / slotMs) * slotMs;
  const waiting = slots.get(due);
  if (waiting !== undefined) return void waiting.push(action);
  const actions = [action];
  slots.set(due, actions);
  setTimeout(() => {
    slots.delete(due);
    for (const one of actions) one();
  }, due - now);
}
