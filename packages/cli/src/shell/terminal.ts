/** The shell's terminal: standard input, output and error. */
import { fstatSync, readSync, writeSync } from 'node:fs';
import process from 'node:process';
import { printable, SystoleError } from '@systole/kernel';
import { decodeText } from '@systole/language/text/decode';
import { forTerminal } from '../render/terminal-text.ts';

export interface Terminal {
  /** Set `isStyled` if the text contains the shell's own colours and all untrusted parts have already been escaped. */
  out(text: string, isStyled?: boolean): void;
  error(text: string): void;
  /** Clears the screen and prints the text. */
  redraw(text: string): void;
  /** Overwrites the progress line, or clears it if `text` is omitted. Does nothing unless output is a terminal. */
  progress(text?: string): void;
  /** Whether the user can be prompted. */
  readonly isInteractive: boolean;
  /** Whether standard output is a terminal. */
  readonly isTerminal: boolean;
  /** Prompts until one of `answers`, or a prefix of one, is entered. The first answer is the default. */
  ask(question: string, answers: readonly string[]): Promise<string>;
  /** Reads all of standard input. */
  readInput(): string;
  /** Hands the terminal to another program for the duration of `run`. */
  suspend<Value>(run: () => Value): Value;
}

/** Blocks briefly, so that the other end of a pipe can make progress. */
const pause = (): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);

/** Writes synchronously, waiting if the pipe is full, so that no output is lost when the process exits. */
function writeAll(descriptor: number, text: string): void {
  let rest = Buffer.from(text, 'utf8');
  while (rest.length > 0) {
    try {
      rest = rest.subarray(writeSync(descriptor, rest));
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'EAGAIN') pause();
      // A lost connection must not end a command in the middle of a change or its rollback.
      else if (descriptor === 2 && (code === 'EIO' || code === 'EPIPE')) return;
      // The reader has closed the pipe, as `| head` does.
      else if (code === 'EPIPE') process.exit(0);
      else throw error;
    }
  }
}

/** Reads all of standard input. Retries on EAGAIN, because the pipe may be non-blocking and its writer slow. */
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

/**
 * Checked before `isTTY`, because accessing `process.stdout` or `process.stdin` loads Node's stream and socket modules.
 */
const isDevice = (descriptor: number): boolean => fstatSync(descriptor).isCharacterDevice();
const isTerminal = isDevice(1) && process.stdout.isTTY;

export const terminal: Terminal = {
  // Files and pipes get the text unescaped, so that a saved configuration reads back unchanged.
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
    } catch (error) {
      if ((error as Error).name !== 'AbortError') throw error;
      writeAll(2, '\n'); // Ctrl+C or Ctrl+D
      throw new SystoleError('refused', 'cancelled', { cause: error });
    } finally {
      reader.close();
    }
  },
  suspend: (run) => run(),
  readInput: () => decodeText(readStandardInput(), 'standard input'),
};
