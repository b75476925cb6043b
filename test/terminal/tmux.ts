/** A real terminal for tests, driven through a private tmux server. */
import { tryRun, until } from '../lab/command.ts';

export interface TerminalOptions {
  readonly command: string;
  readonly columns?: number;
  readonly rows?: number;
  readonly environment?: Readonly<Record<string, string>>;
}

/** Long enough for the shell to start on a busy host. */
const SCREEN_TIMEOUT_MS = 60_000;

let count = 0;

export class Terminal implements AsyncDisposable {
  readonly #server: string;

  private constructor(server: string) {
    this.#server = server;
  }

  static async open({ command, columns = 100, rows = 30, environment = {} }: TerminalOptions): Promise<Terminal> {
    count += 1;
    const terminal = new Terminal(`systole-test-${process.pid}-${count}`);
    const assignments = Object.entries(environment).flatMap(([name, value]) => ['-e', `${name}=${value}`]);
    // tmux's shell execs the program. The screen remains readable after it exits.
    const options = ['-f', '/dev/null', 'new-session', '-d', '-x', String(columns), '-y', String(rows), ...assignments];
    await terminal.#tmux(...options, command, ';', 'set-option', '-w', 'remain-on-exit', 'on');
    return terminal;
  }

  /** Sends keys by their tmux names (`Enter`, `Tab`, `C-c`), or literal text. */
  async keys(...keys: readonly string[]): Promise<void> {
    await this.#tmux('send-keys', ...keys);
  }

  /** Types a line literally, and presses Enter. */
  async line(text: string): Promise<void> {
    await this.#tmux('send-keys', '-l', text);
    await this.#tmux('send-keys', 'Enter');
  }

  /** Pastes text, with bracketed paste markers if the program has enabled them. */
  async paste(text: string): Promise<void> {
    await this.#tmux('set-buffer', text);
    await this.#tmux('paste-buffer', '-p', '-d');
  }

  async resize(columns: number, rows: number): Promise<void> {
    await this.#tmux('resize-window', '-x', String(columns), '-y', String(rows));
  }

  /** The screen's contents, including the scrollback. */
  async text(...options: readonly string[]): Promise<string> {
    return (await this.#tmux('capture-pane', '-p', '-J', '-S', '-', ...options)).replace(/\n+$/, '');
  }

  /** Waits until the screen matches, and returns its contents. */
  async sees(expected: RegExp): Promise<string> {
    let text = '';
    try {
      return await until(
        `the terminal shows ${expected}`,
        async () => {
          text = await this.text();
          return expected.test(text) ? text : undefined;
        },
        SCREEN_TIMEOUT_MS,
        100,
      );
    } catch (error) {
      throw new Error(`${String(error)}; it shows:\n${text}`, { cause: error });
    }
  }

  /** Clears the screen, leaving only the prompt. */
  async clear(): Promise<void> {
    await this.keys('C-l');
    await until('the screen is empty', async () => {
      const text = (await this.#tmux('capture-pane', '-p')).trimEnd();
      return !text.includes('\n') && text !== '';
    });
    await this.#tmux('clear-history');
  }

  /** Waits until the program has exited, and returns its exit status. */
  async ended(): Promise<number> {
    const status = await until('the program ends', async () => {
      const text = await this.#tmux('display-message', '-p', '#{pane_dead} #{pane_dead_status}');
      return text.startsWith('1 ') ? text.slice(2).trim() : undefined;
    });
    return Number(status);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await tryRun(['tmux', '-L', this.#server, 'kill-server']);
  }

  async #tmux(...words: readonly string[]): Promise<string> {
    const environment = { ...process.env, NO_COLOR: undefined }; // each test decides for itself
    const { code, stdout, stderr } = await tryRun(['tmux', '-L', this.#server, ...words], { environment });
    if (code !== 0) throw new Error(`tmux ${words.join(' ')} exited with ${code}: ${stderr}`);
    return stdout;
  }
}
