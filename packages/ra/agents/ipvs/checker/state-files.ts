/** The files that the checker shares with the agent. Each is replaced atomically, because a monitor may read it at any time. */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** The agent's script describes them. */
type Name = 'health' | 'kernel' | 'names' | 'refused' | 'generation' | 'reachable';

export class StateFiles {
  readonly #health: string;

  /** The other files are beside the health file. */
  constructor(health: string) {
    this.#health = health;
  }

  #path(name: Name): string {
    return name === 'health' ? this.#health : join(dirname(this.#health), name);
  }

  has(name: Name): boolean {
    return existsSync(this.#path(name));
  }

  read(name: Name): readonly string[] {
    return this.has(name) ? readFileSync(this.#path(name), 'utf8').split('\n').filter(Boolean) : [];
  }

  write(name: Name, lines: readonly string[]): void {
    const path = this.#path(name);
    writeFileSync(`${path}.new`, lines.map((line) => `${line}\n`).join(''));
    renameSync(`${path}.new`, path);
  }
}
