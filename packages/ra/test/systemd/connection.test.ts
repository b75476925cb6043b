/** The driver's D-Bus calls, against a stand-in for systemd that can hang and drop its connections. */
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import dbus, { type DBusConnection, type Message } from 'dbus-native';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Connection } from '../../drivers/systemd/bus.ts';
import { monitor } from '../../drivers/systemd/monitor.ts';
import { Operation } from '../../drivers/systemd/operation.ts';
import { callAgent } from '../call-agent.ts';

const { Variant, messageType } = dbus;
const unitPath = '/org/freedesktop/systemd1/unit/stand_2din_2eservice';

class StandIn {
  readonly calls: string[] = [];
  active = 'active';
  changedUs = 1;
  mainPid = process.pid;
  /** Calls for which this is true get no reply until `resume`. */
  holds: (message: Message) => boolean = () => false;
  readonly #socket: string;
  readonly #held: Message[] = [];
  #peer: DBusConnection | undefined;
  #client: Connection | undefined;
  #serial = 0;

  constructor() {
    const directory = mkdtempSync(join(tmpdir(), 'systole-bus-'));
    this.#socket = join(directory, 'private');
    const server = createServer((stream) => {
      this.#peer = dbus.createConnection({ stream, server: true });
      this.#peer.on('error', () => stream.destroy());
      this.#peer.on('message', (message: Message) => {
        if (message.member !== 'Ping') this.calls.push(message.member ?? '');
        if (this.holds(message)) this.#held.push(message);
        else this.#answer(message);
      });
    }).listen(this.#socket);
    onTestFinished(() => {
      this.disconnect();
      server.close();
      rmSync(directory, { recursive: true });
    });
  }

  readonly connect = (): Connection =>
    this.#client?.isClosed === false ? this.#client : (this.#client = new Connection(this.#socket, true));

  disconnect(): void {
    this.#peer?.stream.destroy();
  }

  resume(): void {
    this.holds = () => false;
    for (const message of this.#held.splice(0)) this.#answer(message);
  }

  signal(path: string, member: string, signature: string, ...body: readonly unknown[]): void {
    this.#send({ type: messageType.signal, path, interface: 'org.example.Any', member, signature, body: [...body] });
  }

  /** Runs work as a recurring monitor. */
  run(work: (op: Operation) => Promise<number>, timeoutMs = 20_000): ReturnType<typeof callAgent> {
    const environment = { SYSTOLE_INTERVAL_MS: '1000', SYSTOLE_TIMEOUT_MS: `${timeoutMs}` };
    return callAgent(async (call) => ({ code: await work(new Operation(call, this.connect)) }), { environment });
  }

  async monitor(timeoutMs?: number, name = 'stand-in.service'): Promise<number> {
    return (await this.run((op) => monitor(op, name), timeoutMs)).code;
  }

  #send(message: Message): void {
    this.#peer?.message({ ...message, serial: (this.#serial += 1) });
  }

  #answer({ member, serial = 0 }: Message): void {
    const reply = { type: messageType.methodReturn, replySerial: serial };
    const changed = new Variant('t', this.changedUs);
    const all = {
      Id: new Variant('s', 'stand-in.service'),
      ActiveState: new Variant('s', this.active),
      MainPID: new Variant('u', this.mainPid),
      StateChangeTimestampMonotonic: changed,
    };
    if (member === 'GetAll') this.#send({ ...reply, signature: 'a{sv}', body: [all] });
    else if (member === 'Get') this.#send({ ...reply, signature: 'v', body: [changed] });
    else if (member === 'StartUnit') this.#send({ ...reply, signature: 'o', body: ['/job/1'] });
    else if (member === 'StopUnit')
      this.#send({
        ...reply,
        type: messageType.error,
        errorName: 'org.example.Refused',
        signature: 's',
        body: ['refused'],
      });
    else this.#send(reply);
  }
}

test('a monitor of an unchanged unit reads one property, and notices a change without a signal', async () => {
  const systemd = new StandIn();
  expect([await systemd.monitor(), await systemd.monitor(), await systemd.monitor()]).toEqual([0, 0, 0]);
  expect(systemd.calls).toEqual(['GetAll', 'Get', 'Get']);
  Object.assign(systemd, { active: 'failed', changedUs: 2 });
  expect(await systemd.monitor()).toBe(7);
});

test.for([
  [unitPath, 'PropertiesChanged', true],
  ['/org/freedesktop/systemd1', 'Reloading', true],
  [`${unitPath}2`, 'PropertiesChanged', false],
] as const)('a signal of %s (%s) makes a monitor read the unit again: %s', async ([path, member, expected]) => {
  const systemd = new StandIn();
  await systemd.monitor();
  systemd.signal(path, member, 'b', true);
  await systemd.monitor();
  expect(systemd.calls.at(-1)).toBe(expected ? 'GetAll' : 'Get');
});

test('a lost connection does not fail a monitor, and a call that hangs does not delay another', async () => {
  const systemd = new StandIn();
  systemd.holds = ({ path }) => path === unitPath;
  const first = systemd.monitor();
  await vi.waitUntil(() => systemd.calls.length > 0, 20_000);
  expect(await systemd.monitor(20_000, 'other.service')).toBe(0);
  systemd.holds = () => false;
  systemd.disconnect();
  expect(await first).toBe(0);
});

test.for([
  ['runs', 190, process.pid],
  ['has exited', 1, 2 ** 30],
] as const)(
  'while systemd does not respond, a service whose process %s gets the code %i',
  async ([, code, mainPid]) => {
    const systemd = new StandIn();
    systemd.mainPid = mainPid;
    expect(await systemd.monitor()).toBe(0);
    systemd.holds = () => true;
    expect(await systemd.monitor(300)).toBe(code);
  },
);

test('the operations that ask for a reload during another one share the next', async () => {
  const systemd = new StandIn();
  const bus = systemd.connect();
  systemd.holds = ({ member }) => member === 'Reload';
  const first = bus.reload();
  await vi.waitUntil(() => systemd.calls.length > 0, 20_000);
  const others = [bus.reload(), bus.reload(), bus.reload()];
  systemd.resume();
  await Promise.all([first, ...others]);
  expect(systemd.calls).toEqual(['Reload', 'Reload']);
});

test('a job is requested again after a lost connection, but not after a refusal', async () => {
  const systemd = new StandIn();
  const outcomes: unknown[] = [];
  const done = systemd.run(async (op) => {
    outcomes.push(await op.runJob('StartUnit', 'a.service'), await op.runJob('StopUnit', 'a.service'));
    return 0;
  });
  await vi.waitUntil(() => systemd.calls.length === 1, 20_000);
  systemd.disconnect();
  await vi.waitUntil(() => systemd.calls.length === 2, 20_000);
  systemd.signal('/', 'JobRemoved', 'uoss', 2, '/job/2', 'b.service', 'failed');
  systemd.signal('/', 'JobRemoved', 'uoss', 1, '/job/1', 'a.service', 'done');
  await done;
  expect(outcomes).toEqual([{ result: 'done' }, { refusal: 'refused' }]);
  expect(systemd.calls).toEqual(['StartUnit', 'StartUnit', 'StopUnit']);
});
