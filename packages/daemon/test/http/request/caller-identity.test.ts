import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Socket, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { Socket as BareSocket } from 'node:net';
import { describe, expect, test } from 'vitest';
import { Identity, type IdentityOptions } from '../../../src/http/request/caller-identity.ts';

const socket = new BareSocket();
const known = async (uid: number | undefined, options: Partial<IdentityOptions> = {}): Promise<Identity> =>
  Identity.create({
    ownUid: 999,
    readUid: () => uid,
    namesOf: (asked) => Promise.resolve({ user: `user${asked}`, groups: ['ops'] }),
    now: () => 0,
    ...options,
  });

describe('the caller', () => {
  test('is identified by the kernel, whatever name they claim', async () => {
    const caller = await (await known(1000)).callerOf(socket, 'root');
    expect(caller).toEqual({ user: 'user1000', groups: ['ops'], isPrivileged: false });
  });

  test('may claim another name if they are privileged', async () => {
    for (const uid of [0, 999]) {
      expect(await (await known(uid)).callerOf(socket, 'bob')).toMatchObject({ user: 'bob', isPrivileged: true });
    }
  });

  test('is privileged if they are the cluster user', async () => {
    const identity = await known(90, { namesOf: () => Promise.resolve({ user: 'hacluster', groups: [] }) });
    expect(await identity.callerOf(socket, 'x')).toMatchObject({ user: 'hacluster', isPrivileged: true });
  });

  test('is unprivileged if the kernel does not identify them', async () => {
    expect(await (await known(undefined)).callerOf(socket, 'root')).toEqual({
      user: 'root?',
      groups: [],
      isPrivileged: false,
    });
  });

  test('is looked up again when the cache entry expires', async () => {
    let now = 0;
    let asked = 0;
    const identity = await known(1000, {
      now: () => now,
      namesOf: () => Promise.resolve({ user: `call${++asked}`, groups: [] }),
    });
    expect((await identity.callerOf(socket, '')).user).toBe('call1');
    expect((await identity.callerOf(socket, '')).user).toBe('call1');
    now = 60_000;
    expect((await identity.callerOf(socket, '')).user).toBe('call2');
  });

  test('gets cached groups when looked up by name, but an unknown name is not cached', async () => {
    let now = 0;
    const answers = [undefined, ['ops'], ['ops', 'web']];
    const identity = await known(1000, { now: () => now, groupsOf: () => Promise.resolve(answers.shift()) });
    expect(await identity.groupsOf('bob')).toBeUndefined();
    expect(await identity.groupsOf('bob')).toEqual(['ops']);
    expect(await identity.groupsOf('bob')).toEqual(['ops']);
    now = 60_000;
    expect(await identity.groupsOf('bob')).toEqual(['ops', 'web']);
  });

  test('is identified on a real socket', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'systole-'));
    const path = join(directory, 'socket');
    const server = createServer();
    const accepted = new Promise<Socket>((resolve) => server.once('connection', resolve));
    await new Promise<void>((resolve) => server.listen(path, resolve));
    const client = connect(path);
    const mine = process.getuid?.() ?? 0;
    const identity = await Identity.create({ ownUid: mine, now: () => 0 });
    const caller = await identity.callerOf(await accepted, 'me');
    client.destroy();
    server.close();
    rmSync(directory, { recursive: true });
    expect(caller).toEqual({ user: 'me', groups: [], isPrivileged: true });
  });
});
