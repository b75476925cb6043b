import type { ReplicationLogin } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import type { Preparation } from '@systole/procedures/preparation-task';
import { describe, expect, test } from 'vitest';
import { fingerprintOf, type Secrets } from '../src/databases/credentials.ts';
import type { NodeDriver, SharedState } from '../src/databases/node-driver.ts';
import { type NodeStore, prepareNode } from '../src/databases/prepare.ts';
import type { SettingsDriver } from '../src/databases/server-settings.ts';

const secretsNamed = (name: string): Secrets => ({ password: name, 'certificate.pem': name, 'key.pem': name });
const credentials = secretsNamed('ours');
const ofPrimary: ReplicationLogin = { credentials, settings: { '/etc/db.conf': 'current' } };
const ofBackup: SharedState = { credentials, settings: { '/etc/db.conf': 'saved' }, isRestored: true };

/** A machine whose server reads the credentials. The write with the number `failsAt` is lost to a power cut, as are all later ones. */
class Machine {
  secrets: Secrets | undefined;
  shared: SharedState | undefined;
  settings = 'package';
  server: 'unit' | 'cluster' | undefined;
  contents: readonly string[] = [];
  isMasked = false;
  passwords: readonly (string | undefined)[] = [];
  logins = new Map<string, string>();
  accounts = new Map<string, string>();
  peers: Readonly<Record<string, ReplicationLogin>> = { n1: ofPrimary };
  failsAt = Infinity;
  writes = 0;

  constructor(state: Partial<Machine> = {}) {
    Object.assign(this, state);
  }

  get state(): object {
    const { secrets, shared, settings, server, isMasked, passwords, logins } = this;
    return { secrets, shared, settings, server, isMasked, passwords, logins };
  }

  prepare(changes: Partial<Preparation> = {}) {
    const write = (state: Partial<Machine>): Promise<void> => {
      if (this.writes++ >= this.failsAt) throw new Error('the power is off');
      return Promise.resolve(void Object.assign(this, state));
    };
    const driver: NodeDriver = {
      user: 'db',
      readsCredentials: true,
      settings: { read: () => undefined } as SettingsDriver,
      lacksLogin: () => this.secrets === undefined,
      hasRunBefore: () => false,
      share: () => Promise.resolve({}),
      activeUnit: () => Promise.resolve(this.server === 'unit' ? 'db.service' : undefined),
      isRunning: () => Promise.resolve(this.server !== undefined),
      contents: () => Promise.resolve(this.contents),
      stop: () => write({ server: undefined }),
      disableUnits: () => void write({ isMasked: true }),
      install: ({ settings }) => write({ settings: settings?.['/etc/db.conf'] ?? '' }).then(() => []),
      usePasswords: (passwords) => write({ passwords }),
      provideApplication: ({ name, password }) => {
        if (this.accounts.getOrInsert(name, password) !== password)
          throw new SystoleError('refused', `${name} is taken`);
        return true;
      },
    };
    const store: NodeStore = {
      readLoaded: () => undefined,
      storeLoaded: () => write({}),
      readSecrets: () => this.secrets,
      storeSecrets: (secrets) => write({ secrets }),
      readShared: () => this.shared,
      storeShared: (shared) => write({ shared }),
      removeShared: () => void write({ shared: undefined }),
      storeLogins: (all) => write({ logins: new Map(all.map((one) => [one.name, one.password])) }).then(() => []),
      fetch: (node) => {
        const login = this.peers[node];
        return login === undefined ? Promise.reject(new Error(`${node} did not respond`)) : Promise.resolve(login);
      },
    };
    const preparation: Preparation = {
      kind: 'mariadb',
      service: 'db',
      resource: 'db-server',
      parameters: {},
      allow: [],
      databases: [],
      moment: 'start',
      sources: ['n1'],
      wasPrimary: false,
      areCredentialsShared: true,
      ...changes,
    };
    return prepareNode(preparation, driver, store);
  }
}

const primary = { node: 'n1', fingerprint: fingerprintOf(credentials) };

describe('before a start', () => {
  test("a new node stops the package's empty server, and gets the primary's settings", async () => {
    const machine = new Machine({ server: 'unit' });
    expect(await machine.prepare({ primary })).not.toHaveProperty('problem');
    expect(machine.state).toMatchObject({
      secrets: credentials,
      settings: 'current',
      server: undefined,
      isMasked: true,
    });
    expect((await machine.prepare({ primary })).changes).toEqual([]);
  });

  test('a preparation that is interrupted anywhere is completed by the next one', async () => {
    const wanted = { primary, rotation: { used: 'b' }, databases: ['shop'] };
    const whole = new Machine({ server: 'unit' });
    await whole.prepare(wanted);
    for (let failsAt = 0; failsAt < whole.writes; failsAt++) {
      const machine = new Machine({ server: 'unit', failsAt });
      const { blocksStart = false } = await machine.prepare(wanted);
      expect(blocksStart || machine.settings === 'current').toBe(true);
      machine.failsAt = Infinity;
      await machine.prepare(wanted);
      expect(machine.state).toEqual(whole.state);
    }
  });

  test('a server with data keeps running, with its settings', async () => {
    const machine = new Machine({ server: 'unit', contents: ['the database precious'] });
    expect(await machine.prepare({ primary })).toMatchObject({
      blocksStart: true,
      problem: /precious.*systemctl stop/u,
    });
    expect(machine.state).toMatchObject({ server: 'unit', settings: 'package', isMasked: false });
  });

  test("a restored node uses the backup's settings only if there is no primary", async () => {
    const [alone, joining] = [new Machine({ shared: ofBackup, peers: {} }), new Machine({ shared: ofBackup })];
    expect(await alone.prepare()).not.toHaveProperty('problem');
    await joining.prepare({ primary });
    expect([alone.settings, alone.secrets, joining.settings]).toEqual(['saved', credentials, 'current']);
  });

  test('a node that has run the server keeps its settings, and starts whatever fails', async () => {
    const machine = new Machine({ secrets: credentials, settings: 'own', peers: {}, failsAt: 0 });
    const prepared = await machine.prepare({ primary });
    expect([prepared.problem, prepared.blocksStart, machine.settings]).toEqual(['the power is off', undefined, 'own']);
  });

  test.each([{}, { n1: {} }])('a node without credentials does not start, and invents none', async (peers) => {
    const machine = new Machine({ peers });
    expect(await machine.prepare()).toMatchObject({ blocksStart: true });
    expect(machine.secrets).toBeUndefined();
  });

  test("a node with the credentials of a former database gets the primary's, unless its server uses them", async () => {
    const machine = new Machine({ secrets: secretsNamed('former') });
    await machine.prepare({ primary, moment: 'standby' });
    expect(machine.secrets).toEqual(secretsNamed('former'));
    await machine.prepare({ primary });
    expect(machine.secrets).toEqual(credentials);
  });
});

test.each(['probe', 'standby', 'primary', 'client'] as const)(
  'at %s, a running server stays as it is',
  async (moment) => {
    const machine = new Machine({ secrets: credentials, settings: 'own', server: 'unit' });
    await machine.prepare({ moment });
    expect(machine.state).toMatchObject({ server: 'unit', settings: 'own', isMasked: false });
  },
);

test('a primary creates no credentials while a member that may have them does not respond', async () => {
  const machine = new Machine({ server: 'cluster', peers: {} });
  expect((await machine.prepare({ moment: 'primary' })).problem).toContain('n1 did not respond');
  expect(machine.secrets).toBeUndefined();
});

test('a node that has missed rotations derives the same passwords without asking', async () => {
  const [present, absent] = [new Machine({ secrets: credentials }), new Machine({ secrets: credentials, peers: {} })];
  await present.prepare({ moment: 'standby', rotation: { used: 'a', accepted: 'initial' } });
  const [first, initial] = present.passwords;
  await present.prepare({ moment: 'standby', rotation: { used: 'b', accepted: 'a' } });
  expect(await absent.prepare({ rotation: { used: 'b' } })).toMatchObject({ hasPasswords: true });
  expect([initial, present.passwords]).toEqual([undefined, [...absent.passwords, first]]);
  expect(absent.passwords).not.toContain(first);
});

describe('applications', () => {
  const databases = ['taken', 'shop'];

  test('a name that is taken is reported, and holds up no other', async () => {
    const machine = new Machine({ secrets: credentials, accounts: new Map([['taken', 'own']]) });
    expect(await machine.prepare({ moment: 'primary', databases })).toMatchObject({ problem: 'taken is taken' });
    expect([...machine.accounts.values()]).toEqual(['own', machine.logins.get('shop')]);
  });

  test.each([{ moment: 'standby' }, { moment: 'client' }, { moment: 'primary', areCredentialsShared: false }] as const)(
    'no account is created with %j',
    async (situation) => {
      const machine = new Machine({ secrets: credentials });
      await machine.prepare({ ...situation, databases });
      expect([machine.accounts.size, new Set(machine.logins.values()).size]).toEqual([0, 2]);
    },
  );
});
