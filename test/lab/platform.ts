/** The distribution whose programs the examples and the contract tests run with. `LAB_PLATFORM` selects it. */
import process from 'node:process';

interface Platform {
  readonly suite: string;
  /** The major version of PostgreSQL in that suite. */
  readonly postgresql: number;
  /** The system's locale, which a server that is installed on it adopts for its messages. */
  readonly locale: string;
  /** Whether the Rust coreutils replace GNU's, as on Ubuntu 26.04. */
  readonly usesUutils: boolean;
}

const platforms: Readonly<Record<string, Platform>> = {
  'debian-12': { suite: 'bookworm', postgresql: 15, locale: 'C.UTF-8', usesUutils: false },
  'debian-13': { suite: 'trixie', postgresql: 17, locale: 'C.UTF-8', usesUutils: false },
  'uutils-german': { suite: 'trixie', postgresql: 17, locale: 'de_DE.UTF-8', usesUutils: true },
};

const name = process.env['LAB_PLATFORM'] ?? 'debian-12';
const selected = platforms[name];
if (selected === undefined) throw new Error(`LAB_PLATFORM is "${name}"; use ${Object.keys(platforms).join(', ')}`);

export const platform: Platform = selected;

export const postgresqlPrograms = `/usr/lib/postgresql/${platform.postgresql}/bin`;

/** The examples are written for Debian 12. This makes the change that they ask of a reader with another version of PostgreSQL. */
export const forPlatform = (text: string): string =>
  text.replaceAll(/(?<=postgresql[-/@]|pg_\w+cluster )15\b/gu, String(platform.postgresql));
