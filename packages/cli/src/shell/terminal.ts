/** The shell's terminal: standard input, output and error. */
import { fstatSync, readSync, writeSync } from 'node:fs';
import process from 'node:process';
import { printable } from '@systole/kernel';
import { decodeText } from '@systole/language/decode';
import { forTerminal } from '../render/terminal-text.ts';

export interface Terminal {
  /** `isStyled`: its colours are ours, and the words of others in it have been made printable. */
  out(text: string, isStyled?: boolean): void;
  error(text: string): void;
  /** In place of all that is on the screen. */
  redraw(text: string): void;
  /** What goes on, on one line that is written over; nothing takes it away. Only on a terminal. */
  progress(text?: string): void;
  /** A person can answer questions. */
  readonly isInteractive: boolean;
  /** Standard output is a terminal. */
  readonly isTerminal: boolean;
  /** Asks until one of `answers` (or its first letter) is given; the first is the default. */
  ask(question: string, answers: readonly string[]): Promise<string>;
  /** All of standard input. */
  readInput(): string;
  /** Runs what starts another program that takes the terminal, and returns when that has ended. */
  lend<Value>(run: () => Value): Value;
}

/** A moment, until the other end of a pipe has gone on. */
const pause = (): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);

/** Writes all of it before it returns, so that nothing is lost when the program ends; waits out a full pipe. */
function writeAll(descriptor: number, text: string): void {
  let rest = Buffer.from(text, 'utf8');
  while (rest.length > 0) {
    try {
      rest = rest.subarray(writeSync(descriptor, rest));
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'EAGAIN') pause();
      // The reader has closed the pipe, as `| head` does.
      else if (code === 'EPIPE') process.exit(0);
      else throw error;
    }
  }
}

/** All of standard input. Its writer may be slow, and a non-blocking pipe does not wait by itself. */
export function readStandardInput(): Buffer {
  const chunks: Buffer[] = [];
  for (;;) {
    const chunk = Buffer.allocUnsafe(64 * 1024);
    try {
      const length = readSync(0, chunk);
      if (length === 0) return Buffer.concat(chunks);
      chunks.push(chunk.subarray(0, length));
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'EOF') return Buffer.concat(chunks);
      if (code !== 'EAGAIN') throw error;
      pause();
    }
  }
}

/** Node is asked only about a device: for its answer it makes a stream, and loads all that streams and sockets need. */
const isDevice = (descriptor: number): boolean => fstatSync(descriptor).isCharacterDevice();
const isTerminal = isDevice(1) && process.stdout.isTTY;

export const terminal: Terminal = {
  // A file or a pipe gets it as it is: a configuration must read back as the same.
  out: (text, isStyled) => writeAll(1, isTerminal ? forTerminal(text, isStyled) : text),
  error: (text) => writeAll(2, forTerminal(text)),
  redraw: (text) => writeAll(1, `\u001b[H\u001b[2J${forTerminal(text, true)}`),
  progress: (text = '') => {
    if (isTerminal) writeAll(2, `\r\u001b[K${printable(text)}`);
  },
  isInteractive: isDevice(0) && isDevice(2) && process.stdin.isTTY && process.stderr.isTTY,
  isTerminal,
  ask: async (question, answers) => {
    const { createInterface } = await import('node:readline/promises');
    const reader = createInterface({ input: process.stdin, output: process.stderr });
    try {
      for (;;) {
        const given = (await reader.question(`${forTerminal(question)} (${answers.join('/')}) `)).trim().toLowerCase();
        if (given === '') return answers[0] ?? '';
        const answer = answers.find((each) => each.startsWith(given));
        if (answer !== undefined) return answer;
      }
    } finally {
      reader.close();
    }
  },
  lend: (run) => run(),
  readInput: () => decodeText(readStandardInput(), 'standard input'),
};
