/**
 * Prepares a shell agent to run without root, with a directory as its machine.
 *
 * The agent's own files are copied with three mechanical changes: a system path such as `/proc/drbd` becomes `./proc/drbd`,
 * plain files pass for block devices and sockets, and `kill` is a program instead of the shell's builtin. Its `PATH` has only
 * the stand-ins and a few harmless programs, so a tool without a stand-in is never run for real.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const agents = join(import.meta.dirname, '../agents');

const harmless =
  `awk basename cat chmod cmp cp cut date dd dirname env find grep head id ln ls mkdir mv od readlink rm rmdir sed
  sha256sum sort tail timeout touch tr true wc`.split(/\s+/u);

const systemPath = /(?<![\w.*/})\]])\/(?:proc|sys|etc|run|var|dev)\/(?!null|zero|urandom|std)/gu;

const relocate = (source: string): string =>
  source.replaceAll(systemPath, '.$&').replaceAll(/(?<=\[ (?:! )?)-[bS] /gu, '-f ');

export function locate(program: string): string {
  const path = ['/usr/bin', '/bin'].map((directory) => join(directory, program)).find((one) => existsSync(one));
  if (path === undefined) throw new Error(`${program} is not installed`);
  return path;
}

/** Creates `directory` with links to the harmless programs. */
export function linkHarmlessPrograms(directory: string): void {
  mkdirSync(directory, { recursive: true });
  for (const program of harmless) symlinkSync(locate(program), join(directory, program));
}

/** Copies the agent into `directory`, and returns the path of its executable. */
export function installAgent(agent: string, directory: string): string {
  mkdirSync(join(directory, agent), { recursive: true });
  const scripts = ['.', agent].flatMap((part) =>
    readdirSync(join(agents, part))
      .filter((name) => /\.(?:sh|awk)$/u.test(name))
      .map((name) => join(part, name)),
  );
  for (const file of [...scripts, join(agent, agent)]) {
    const ending = file === 'ocf.sh' ? 'kill() { env kill "$@"; }\n' : '';
    writeFileSync(join(directory, file), relocate(readFileSync(join(agents, file), 'utf8')) + ending, { mode: 0o755 });
  }
  return join(directory, agent, agent);
}
