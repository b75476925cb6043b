/** Page visibility. A tab that stays hidden closes its status stream, because a node serves a limited number of streams. */

const hiddenMs = 60_000;

export const untilVisible = (): Promise<void> =>
  new Promise((resolve) => {
    const check = (): void => {
      if (document.hidden) return;
      document.removeEventListener('visibilitychange', check);
      resolve();
    };
    document.addEventListener('visibilitychange', check);
    check();
  });

/** Calls `listener` whenever the page has been hidden for `hiddenMs`. */
export function onLongHidden(listener: () => void): void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const restart = (): void => {
    clearTimeout(timer);
    if (document.hidden) timer = setTimeout(listener, hiddenMs);
  };
  document.addEventListener('visibilitychange', restart);
  restart();
}
