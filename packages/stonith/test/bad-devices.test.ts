/** Fence agents that lie, crash, hang or use another interface, run as real processes under real fencers. */
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, test, vi } from 'vitest';
import { ownPlaces } from '../../../test/support/executor.ts';
import type { FenceDevice } from '../src/index.ts';
import { RealFencers } from './real-fencers.ts';
import { description, usualActions } from './virtual-fencers.ts';

/** The timeout for agents that exit by themselves. Writing megabytes can be slow on a busy machine. */
const ampleMs = 100_000;
vi.setConfig({ testTimeout: ampleMs + 20_000 });

const directory = mkdtempSync(join(tmpdir(), 'systole-bad-devices-'));
const plugins = join(directory, 'plugins', 'external');
mkdirSync(plugins, { recursive: true });
const places = { ...ownPlaces(), fence: [directory], external: join(directory, 'plugins') };
afterAll(() => {
  rmSync(directory, { recursive: true, force: true });
});

const open: RealFencers[] = [];
afterEach(() => {
  for (const fencers of open.splice(0)) fencers.close();
});

let count = 0;

/** Creates a fence agent. The script can use `$action` and `$plug`, and its actions are logged. */
function agent(
  script: string,
  actions: readonly string[] = usualActions,
  parameters: readonly string[] = ['plug'],
): string {
  const name = `fence_bad${(count += 1)}`;
  const text = `#!/bin/sh
while IFS== read -r name value; do
	case $name in action) action=$value ;; plug) plug=$value ;; esac
done
if [ "$action" = metadata ]; then
cat <<'END'
${description(name, actions, parameters)}
END
exit 0
fi
echo "$action $plug" >>${logOf(name)}
${script}
`;
  writeFileSync(join(directory, name), text);
  chmodSync(join(directory, name), 0o755);
  return name;
}

const logOf = (name: string): string => join(directory, `${name}.log`);
const actionsOf = (name: string): readonly string[] =>
  existsSync(logOf(name)) ? readFileSync(logOf(name), 'utf8').trim().split('\n') : [];

const device = (type: string, parameters: Readonly<Record<string, string>> = {}): FenceDevice => ({
  id: type.replaceAll('/', '-'),
  agent: { class: 'stonith', type },
  parameters: { pcmk_host_list: 'n1 n2 n3', ...parameters },
  meta: {},
  isAllowedHere: true,
});

function fencers(nodes: readonly string[], ...devices: readonly FenceDevice[]): RealFencers {
  const all = new RealFencers(nodes, places);
  open.push(all);
  all.devices(...devices);
  return all;
}

const off = (target: string) => ({ target, action: 'off', timeoutMs: ampleMs }) as const;

describe('a device that', () => {
  test('reports success while the node still responds is not trusted, and the next one is tried', async () => {
    const [liar, honest] = [agent('exit 0'), agent('exit 0')];
    const all = fencers(['n1', 'n2'], device(liar), device(honest));
    all.giveAll({ type: 'optionsChanged', options: { watchdogTimeoutMs: 0, isConcurrent: true, goneTimeoutMs: 300 } });
    const ending = await all.fence('n1', off('n2'));
    expect(ending).toMatchObject({ outcome: 'failed' });
    expect(ending.reason).toContain(`${liar}: reported success, but n2 is still responding`);
    expect(actionsOf(honest)).toEqual(['off n2']);
  });

  test('crashes partway has failed, and is retried before the next one', async () => {
    const dying = agent('[ "$action" = off ] && kill -KILL $$');
    const honest = agent('exit 0');
    const ending = await fencers(['n1'], device(dying), device(honest)).fence('n1', off('n3'));
    expect(ending).toMatchObject({ outcome: 'ok', devices: [honest] });
    expect(actionsOf(dying)).toEqual(['off n3', 'off n3']);
  });

  test('hangs and ignores SIGTERM is killed at its timeout, with its children', async () => {
    const hanging = agent(`trap '' TERM; sleep 60 & echo $! >${directory}/child; wait; wait`);
    const honest = agent('exit 0');
    const all = fencers(['n1'], device(hanging, { pcmk_off_timeout: '1s' }), device(honest));
    expect(await all.fence('n1', off('n3'))).toMatchObject({ outcome: 'ok', devices: [honest] });
    const child = readFileSync(join(directory, 'child'), 'utf8').trim();
    await vi.waitFor(() => {
      const isGone = !existsSync(`/proc/${child}`) || readFileSync(`/proc/${child}/stat`, 'utf8').includes(') Z ');
      expect(isGone).toBe(true);
    });
  });

  test('prints megabytes is still read', async () => {
    const chatty = agent('yes noise | head -c 20000000; yes noise | head -c 20000000 >&2; exit 0');
    expect(await fencers(['n1'], device(chatty)).fence('n1', off('n3'))).toMatchObject({ outcome: 'ok' });
  });

  test('prints its password in an error has it masked', async () => {
    const leaky = agent('echo "ipmitool -P Zebra4711 failed" >&2; exit 1');
    const all = fencers(['n1'], device(leaky, { passwd: 'Zebra4711', pcmk_off_retries: '1' }));
    expect((await all.fence('n1', off('n3'))).reason).toContain('ipmitool -P ****** failed');
  });

  test('exits with an unknown code has failed, and the reason is reported', async () => {
    const foreign = agent(String.raw`printf '\033[2J\001no such \007plug\n' >&2; exit 42`);
    const ending = await fencers(['n1'], device(foreign, { pcmk_off_retries: '1' })).fence('n1', off('n3'));
    expect(ending).toMatchObject({ outcome: 'failed' });
    // Control characters are escaped, so they cannot clear the operator's terminal.
    expect(ending.reason).toContain(String.raw`the agent exited with code 42: \x1b[2J\x01no such \x07plug`);
  });

  test.for([
    ['has no metadata', 'exit 1'],
    ['has malformed metadata', 'echo "<resource-agent name=x><parameters>"; exit 0'],
  ] as const)('%s is assumed to support the usual actions', async ([, answer]) => {
    const name = `fence_mute${(count += 1)}`;
    const script = `#!/bin/sh\nread -r line\n[ "$line" = action=metadata ] && { ${answer}; }\ncat >>${logOf(name)}\nexit 0\n`;
    writeFileSync(join(directory, name), script);
    chmodSync(join(directory, name), 0o755);
    const all = fencers(['n1'], device(name));
    expect(await all.fence('n1', off('n3'))).toMatchObject({ outcome: 'ok' });
    expect(actionsOf(name)).toContain('nodename=n3');
    expect(all.effects.some(({ effect }) => effect.type === 'rejected')).toBe(true);
  });
});

describe('two concurrent fencers', () => {
  test('with the same request fence once, and both get the result', async () => {
    const slow = agent(`until [ -e ${directory}/both-asked ]; do sleep 0.05; done; exit 0`);
    const all = fencers(['n1', 'n2'], device(slow));
    const first = all.fence('n1', off('n3'));
    await vi.waitFor(() => expect(actionsOf(slow)).toHaveLength(1), { timeout: ampleMs });
    const second = all.fence('n2', off('n3'));
    writeFileSync(join(directory, 'both-asked'), '');
    expect(await Promise.all([first, second])).toMatchObject([{ outcome: 'ok' }, { outcome: 'ok' }]);
    expect(actionsOf(slow)).toEqual(['off n3']);
  });

  test('with simultaneous requests also fence once', async () => {
    const slow = agent('exit 0');
    const all = fencers(['n1', 'n2'], device(slow));
    const both = await Promise.all([all.fence('n1', off('n3')), all.fence('n2', off('n3'))]);
    expect(both).toMatchObject([{ outcome: 'ok' }, { outcome: 'ok' }]);
    expect(actionsOf(slow)).toEqual(['off n3']);
  });

  test('that target each other avoid a fence race if one has a delay', async () => {
    const parting = agent('exit 0');
    // Each is alone, as in a split brain, so no other node can stop them.
    const [one, two] = [fencers(['n1'], device(parting)), fencers(['n2'], device(parting, { pcmk_delay_base: '2s' }))];
    const first = await one.fence('n1', off('n2'));
    two.close(); // n2 is off
    void two.fence('n2', off('n1'));
    expect(first).toMatchObject({ outcome: 'ok' });
    await new Promise((resolve) => setTimeout(resolve, 500));
    expect(actionsOf(parting)).toEqual(['off n2']);
  });
});

describe('other device types', () => {
  test('a cluster-glue plugin gets its own action names, with its parameters in the environment', async () => {
    const log = join(directory, 'glue.log');
    const script = `#!/bin/sh
case $1 in
getinfo-xml) echo '<parameters><parameter name="hostlist"/></parameters>' ;;
gethosts) echo "$hostlist" ;;
getconfignames) echo hostlist ;;
*) echo "$1 $2 on $address" >>${log} ;;
esac
`;
    writeFileSync(join(plugins, 'trial'), script);
    chmodSync(join(plugins, 'trial'), 0o755);
    const plugin = device('external/trial', { hostlist: 'n2 n3', address: '10.0.0.1' });
    const { pcmk_host_list: _listed, ...parameters } = plugin.parameters;
    const all = fencers(['n1'], { ...plugin, parameters });
    expect(await all.fence('n1', off('n3'))).toMatchObject({ outcome: 'ok' });
    expect(await all.fence('n1', { ...off('n2'), action: 'reboot' })).toMatchObject({ outcome: 'ok' });
    expect(await all.fence('n1', off('n9'))).toMatchObject({ outcome: 'noDevice' });
    expect(readFileSync(log, 'utf8')).toBe('off n3 on 10.0.0.1\nreset n2 on 10.0.0.1\n');
  });

  test('a storage fence device may leave the node responding, and unfences it on the node itself', async () => {
    const actions = ['on automatic=1 on_target=1', 'off', 'status', 'monitor', 'metadata'];
    const storage = agent('exit 0', actions);
    const all = fencers(['n1', 'n2'], device(storage));
    all.giveAll({ type: 'optionsChanged', options: { watchdogTimeoutMs: 0, isConcurrent: true, goneTimeoutMs: 300 } });
    expect(await all.fence('n1', off('n2'))).toMatchObject({ outcome: 'ok', devices: [storage] });
    expect(await all.fence('n1', { ...off('n2'), action: 'on' })).toMatchObject({ outcome: 'ok', executor: 'n2' });
    expect(actionsOf(storage)).toEqual(['off n2', 'on n2']);
    // Unfencing must run on the target, which is absent.
    expect(await all.fence('n1', { ...off('n3'), action: 'on' })).toMatchObject({ outcome: 'noDevice' });
  });
});
