/** Prints the progress of the demo, and the cluster's log lines with the time since the fault. */
import type { Interface } from 'node:readline';
import { styleText } from 'node:util';
import type { LogLine } from '../../test/lab/cluster.ts';

/** The events that are worth showing. Several nodes log the same event; only the first is printed. */
const shownEvents = new Set([
  'daemon.ready',
  'node.lost',
  'node.left',
  'node.joined',
  'node.fenced',
  'dc.elected',
  'fencing.requested',
  'fencing.failed',
  'transition.started',
  'transition.ended',
  'operation.done',
  'resource.failed',
  'cluster.settled',
  'quorum.lost',
  'quorum.held',
]);

export class Narrator {
  /** The prompt that is waiting for input, which is redrawn below each log line. */
  terminal: Interface | undefined;
  /** A node that has just started has no quorum yet, which is not a loss. */
  readonly #quorate = new Set<string>();
  #origin = Date.now();
  #printed = new Set<string>();

  /** Measures times from now on, and allows lines that were already printed to be printed again. */
  resetClock(): void {
    this.#origin = Date.now();
    this.#printed = new Set();
  }

  heading(text: string): void {
    process.stdout.write(`\n${styleText('bold', text)}\n`);
  }

  print(text: string): void {
    process.stdout.write(`  ${text}\n`);
  }

  logLine(line: LogLine): void {
    if (line.event === 'quorum.held') this.#quorate.add(line.node);
    if (line.event === 'daemon.started') this.#quorate.delete(line.node);
    if (line.event === 'quorum.lost' && !this.#quorate.has(line.node)) return;
    if (!shownEvents.has(line.event)) return;
    const key = `${line.event} ${line.msg}`;
    if (this.#printed.has(key)) return;
    this.#printed.add(key);
    const seconds = ((line.time - this.#origin) / 1000).toFixed(3).padStart(8);
    const colour = line['level'] === 'info' ? 'gray' : 'yellow';
    if (this.terminal !== undefined) process.stdout.write('\r\u001B[K');
    process.stdout.write(`  ${seconds}s  ${line.node.padEnd(6)} ${styleText(colour, line.msg)}\n`);
    this.terminal?.prompt(true);
  }
}
