/** The signals with which an operator or systemd stops a program. */
import process from 'node:process';

/** Calls `stop` for every request. The listeners stay, because a repeated signal would otherwise kill the program while it stops. */
export function onStopRequest(stop: (signal: NodeJS.Signals) => void): void {
  process.on('SIGTERM', stop).on('SIGINT', stop);
}
