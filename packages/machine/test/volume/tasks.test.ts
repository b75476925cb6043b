/** The tasks that move a service's data to and from a volume, with stand-ins for the agent and for the tools that need root. */
import {
  appendFileSync,
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { needs, skipIf } from '../../../../test/support/needs.ts';
import { type Agent, agentOf } from '../../src/volume/agent.ts';
import { putBack, setAside } from '../../src/volume/directories.ts';
import { runVolumeTask } from '../../src/volume/tasks.ts';
import { copyTree, exportData, importData } from '../../src/volume/transfer.ts';

let top = '';
const at = (path: string): string => join(top, path);
/** The service's directory, its original, and its copy while the disk is not mounted. */
const [directory, original] = [() => at('srv/wiki'), () => at('srv/wiki.original')];
const onDisk = (): string => at(`disk${directory()}`);
const data = () => ({ name: 'volume-tasks-test', directories: [directory()], suffix: '.original', units: [] });

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode: 0o755 });
}

const pageIn = (path: string): string => readFileSync(join(path, 'page'), 'utf8');
const calls = (): readonly string[] => readFileSync(at('calls'), 'utf8').trim().split('\n');
const standIn = (program: string, script: string): void =>
  write(at(`bin/${program}`), `#!/bin/sh\necho ${program} >>${at('calls')}\n${script}\n`);
const fail = (program: string): void => standIn(program, 'echo injected failure >&2; exit 1');
const corruptCopies = (): void => standIn('cp', '/bin/cp "$@"; for to; do :; done; echo damaged >"$to/page"');

/** Mounting moves the disk's directory to the mount point. */
const agent: Agent = (action) => {
  appendFileSync(at('calls'), `${action}\n`);
  if (action === 'format' && existsSync(at('disk'))) renameSync(at('disk'), at('mounted'));
  if (action === 'stop' && !existsSync(at('disk'))) renameSync(at('mounted'), at('disk'));
  return action === 'locate' ? `${at('disk')}\n` : '';
};

beforeEach(() => {
  top = mkdtempSync(join(tmpdir(), 'volume-tasks-'));
  for (const path of ['disk', 'srv']) mkdirSync(at(path));
  write(at('calls'), '');
  for (const program of ['chattr', 'sync']) standIn(program, '');
  standIn('mount', 'mv -T "$3" "$4"');
  standIn('umount', `mv -T "$1" ${at('disk')} && mkdir "$1"`);
  vi.stubEnv('PATH', `${at('bin')}:${process.env['PATH']}`);
});

afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(top, { recursive: true });
});

describe('an import', () => {
  const run = (): void => importData(data(), agent, at('mounted'));
  beforeEach(() => write(join(original(), 'page'), 'text'));

  test('replaces what an earlier attempt has left, and mounts the disk again for the verification', () => {
    write(join(onDisk(), 'leftover'), '');
    run();
    expect([readdirSync(onDisk()), pageIn(onDisk()), pageIn(original())]).toEqual([['page'], 'text', 'text']);
    expect(calls()).toEqual(['format', 'sync', 'stop', 'format', 'stop']);
  });

  test('creates a directory that did not exist', () => {
    rmSync(original(), { recursive: true });
    run();
    expect(readdirSync(onDisk())).toEqual([]);
  });

  test('does not begin while a process is writing to the data', ({ onTestFinished }) => {
    const descriptor = openSync(join(original(), 'page'), 'a');
    onTestFinished(() => closeSync(descriptor));
    expect(run).toThrow(/is still writing to .*srv\/wiki; stop it first/u);
    expect(calls()).toEqual(['']);
  });

  test('fails if the copy differs', () => {
    corruptCopies();
    expect(run).toThrow(/verification of the copy has failed/u);
  });

  test.for(['cp', 'sync'])('fails if %s fails', (program) => {
    fail(program);
    expect(run).toThrow(`${program} failed: injected failure`);
  });
});

describe('an export', () => {
  const run = (isOptional = false): void => exportData({ ...data(), isOptional }, agent, at('mounted'));
  beforeEach(() => {
    write(join(original(), 'page'), 'old');
    write(join(onDisk(), 'page'), 'newest');
    mkdirSync(directory());
  });

  test("puts the volume's data in place of the mount point, keeps the original, and can be repeated", () => {
    write(`${original()}.partial/leftover`, '');
    run();
    expect(calls()).toEqual(['stop', 'locate', 'mount', 'sync', 'chattr', 'umount']);
    run();
    expect([readdirSync(directory()), pageIn(directory()), pageIn(original())]).toEqual([['page'], 'newest', 'old']);
    expect(readdirSync(at('srv')).toSorted()).toEqual(['wiki', 'wiki.original']);
  });

  test('copies data that has no original', () => {
    rmSync(original(), { recursive: true });
    run();
    expect(pageIn(directory())).toBe('newest');
  });

  test('leaves unchanged data to the original, which is then put back', () => {
    rmSync(original(), { recursive: true });
    copyTree(onDisk(), original());
    run();
    expect(readdirSync(directory())).toEqual([]);
    putBack(data());
    expect([readdirSync(at('srv')), pageIn(directory())]).toEqual([['wiki'], 'newest']);
  });

  test('is not undone by putting the original back', () => {
    run();
    putBack(data());
    expect([pageIn(directory()), pageIn(original())]).toEqual(['newest', 'old']);
  });

  test('never overwrites other data, and unmounts the disk', () => {
    write(join(directory(), 'page'), 'other');
    expect(run).toThrow(/contains other data than the volume/u);
    expect([pageIn(directory()), pageIn(onDisk())]).toEqual(['other', 'newest']);
  });

  test('never installs a copy that differs', () => {
    corruptCopies();
    expect(run).toThrow(/verification of the copy has failed/u);
    expect(readdirSync(directory())).toEqual([]);
  });

  test.for(['mount', 'cp', 'sync'])('installs nothing if %s fails', (program) => {
    fail(program);
    expect(run).toThrow(`${program} failed`);
    expect([readdirSync(directory()), pageIn(onDisk())]).toEqual([[], 'newest']);
  });
});

// Only root can list a mount point, whose mode is 0.
describe('setting a directory aside', skipIf(needs('root').unmet), () => {
  test('leaves an immutable mount point, and can be repeated and undone', () => {
    write(join(directory(), 'page'), 'text');
    setAside(data(), []);
    expect(calls()).toEqual(['chattr', 'sync']);
    setAside(data(), []);
    expect([readdirSync(directory()), statSync(directory()).mode & 0o777, pageIn(original())]).toEqual([[], 0, 'text']);
    putBack(data());
    expect([readdirSync(at('srv')), pageIn(directory())]).toEqual([['wiki'], 'text']);
  });

  test("creates missing parents with the source node's owner and mode", () => {
    rmSync(at('srv'), { recursive: true });
    setAside(data(), [{ path: at('srv'), mode: 0o2770, uid: 12, gid: 34 }]);
    expect(statSync(at('srv'))).toMatchObject({ mode: 0o42770, uid: 12, gid: 34 });
    putBack(data());
    expect(readdirSync(at('srv'))).toEqual([]);
  });
});

test('setting a directory aside loses neither it nor an earlier original', () => {
  write(join(directory(), 'page'), 'new');
  write(join(original(), 'page'), 'old');
  expect(() => setAside(data(), [])).toThrow(/ENOTEMPTY/u);
  expect([pageIn(directory()), pageIn(original())]).toEqual(['new', 'old']);
});

describe('the agent', () => {
  const input = () => ({ node: 'n1', disk: at('calls'), parameters: { name: 'wiki' } });

  test("gets the volume's parameters, and its last exit reason becomes the error", () => {
    const reasons =
      'echo ocf-exit-reason:first >&2; echo "ocf-exit-reason:$1 $OCF_RESKEY_name $OCF_RESKEY_CRM_meta_on_node" >&2';
    write(at('volume/volume'), `#!/bin/sh\n${reasons}; exit 1`);
    expect(() => agentOf(top, input())('erase')).toThrow(/^on n1: erase wiki n1$/u);
  });

  test('is not asked to initialize something that is not an unused disk', () => {
    write(at('volume/volume'), '#!/bin/sh\n');
    expect(() => runVolumeTask({ name: 'volume-initialize', input: input() }, top)).toThrow(/is not a block device/u);
  });
});
