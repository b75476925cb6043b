/**
 * Feeds input to the line editor one key at a time, so that a Tab in type-ahead completes normally.
 *
 * Pastes are recognized by the terminal's bracketed paste markers and passed to `onPaste` as a whole. While a command
 * runs, keys are buffered until the next prompt. Only Ctrl-C takes effect immediately, and it discards the buffer.
 */
import { Readable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';

const PASTE_BEGINS = '\u001b[200~';
const PASTE_ENDS = '\u001b[201~';
const INTERRUPT = '\u0003';
const END_OF_INPUT = '\u0004';

/** Escape sequences that enable and disable bracketed paste mode. */
export const pasteMarks = { on: '\u001b[?2004h', off: '\u001b[?2004l' };

/** The subset of a TTY input stream that the keyboard uses. */
export interface KeySource {
  on(event: 'data', listener: (data: Buffer) => void): unknown;
  on(event: 'end', listener: () => void): unknown;
  off(event: 'data', listener: (data: Buffer) => void): unknown;
  off(event: 'end', listener: () => void): unknown;
  setRawMode?(isRaw: boolean): unknown;
  resume(): unknown;
  pause(): unknown;
}

export interface KeyboardEvents {
  /** Called with pasted text that has more than one line. */
  readonly onPaste: (text: string) => void;
  /**
   * Called for Ctrl-C while keys are buffered. @returns true if it interrupted something, false to pass it to the line
   * editor.
   */
  readonly onInterrupt: () => boolean;
  /** Called for Ctrl-D. @returns true if it ended the input, false to pass it to the line editor. */
  readonly onEnd: () => boolean;
}

type Key = { readonly paste: string } | string;

export class Keyboard extends Readable {
  readonly #source: KeySource;
  readonly #events: KeyboardEvents;
  readonly #decoder = new StringDecoder('utf8');
  readonly isTTY = true;
  #held: Key[] = [];
  #isHolding = false;
  /** Trailing input that may be the start of a paste marker. */
  #rest = '';
  #paste: string | undefined;

  constructor(source: KeySource, events: KeyboardEvents) {
    super();
    this.#source = source;
    this.#events = events;
    source.on('data', this.#read);
    source.on('end', this.#end);
    source.resume();
  }

  override _read(): void {
    // Keys are pushed as they arrive.
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    this.#source.off('data', this.#read);
    this.#source.off('end', this.#end);
    this.#source.pause();
    done(error);
  }

  setRawMode(isRaw: boolean): this {
    this.#source.setRawMode?.(isRaw);
    return this;
  }

  /** Starts buffering keys. */
  hold(): void {
    this.#isHolding = true;
  }

  /** Delivers the buffered keys, and new ones until `hold` is called again. */
  release(): void {
    this.#isHolding = false;
    while (!this.#isHolding) {
      const key = this.#held.shift();
      if (key === undefined) return;
      this.#give(key);
    }
  }

  /** Discards the buffered keys. @returns the number of lines discarded. */
  forget(): number {
    const lines = this.#held.filter((key) => typeof key !== 'string' || /[\r\n]/.test(key)).length;
    this.#held = [];
    return lines;
  }

  readonly #end = (): void => {
    this.push(null);
  };

  readonly #read = (data: Buffer): void => {
    let text = this.#rest + this.#decoder.write(data);
    this.#rest = '';
    while (text !== '') {
      const mark = this.#paste === undefined ? PASTE_BEGINS : PASTE_ENDS;
      const at = text.indexOf(mark);
      if (at === -1) {
        const kept = beginningOf(mark, text);
        this.#pass(text.slice(0, text.length - kept));
        this.#rest = text.slice(text.length - kept);
        return;
      }
      this.#pass(text.slice(0, at));
      text = text.slice(at + mark.length);
      if (this.#paste === undefined) this.#paste = '';
      else {
        this.#take({ paste: this.#paste.replace(/\r\n?/g, '\n') });
        this.#paste = undefined;
      }
    }
  };

  #pass(text: string): void {
    if (this.#paste === undefined) for (const key of text) this.#take(key);
    else this.#paste += text;
  }

  #take(key: Key): void {
    if (!this.#isHolding) this.#give(key);
    else if (key === INTERRUPT) {
      this.#held = this.#events.onInterrupt() ? [] : [key];
    } else this.#held.push(key);
  }

  #give(key: Key): void {
    if (typeof key === 'string') {
      if (key !== END_OF_INPUT || !this.#events.onEnd()) this.push(key);
    } else if (key.paste.includes('\n')) this.#events.onPaste(key.paste);
    // A single-line paste is treated as typing, with tabs replaced by spaces.
    else for (const character of key.paste.replaceAll('\t', ' ')) this.push(character);
  }
}

/**
 * Returns the length of the suffix of `text` that may be the start of `mark`. A lone Escape is a key press and must not
 * be delayed.
 */
function beginningOf(mark: string, text: string): number {
  for (let length = Math.min(mark.length - 1, text.length); length > 1; length -= 1)
    if (text.endsWith(mark.slice(0, length))) return length;
  return 0;
}
