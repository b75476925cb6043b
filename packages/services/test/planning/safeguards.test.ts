/** What keeps a plan from endangering a service or its data, and what `--force` overrides. */
import type { Cib } from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { newProcedure, progressOf, withProgress } from '@systole/procedures/driven-record';
import { expect, test } from 'vitest';
import { readChange, readNewService } from '../../../cli/src/commands/service/request.ts';
import { cluster, edited, fence, present } from '../../../status/test/resilience-support.ts';
import type { ServiceCommand } from '../../src/planning/command.ts';
import type { Planner } from '../../src/planning/planner.ts';
import { needNoProblems } from '../../src/planning/volume-setup.ts';
import { added, service } from '../definition/support.ts';
import { planOf } from './support.ts';

const empty = cluster([fence]);
const shopLine = 'shop --command run --no-data';
const shop = settled({ ...empty, configuration: added(service(shopLine), empty.configuration).configuration }, present);
const add = (line: string): ServiceCommand => readNewService(line.split(' '));

test('a problem on a node refuses a new service, and is a warning with --force', () => {
  const found = { problems: ['run is not installed'] };
  expect(() => planOf(empty, add(shopLine), { found })).toThrow('run is not installed');
  const { work, messages } = planOf(empty, { ...add(shopLine), isForced: true }, { found });
  expect(work).toBeDefined();
  expect(messages).toContainEqual({ text: expect.stringMatching(/^warning: .*run is not installed/u) });
});

test('a repeated addition changes nothing, and does not pretend that the service has a volume', () => {
  expect(planOf(shop, add(shopLine)).action).toBe('unchanged');
  expect(() => planOf(shop, add('shop --command run --data /srv/shop --disk /dev/vdb'))).toThrow('shop already exists');
});

test('a service with local data is planned only for the node that has the data', () => {
  const { announcement = '' } = planOf(empty, add('shop --unit shop --local-data --data-from n2'));
  expect(announcement).toContain('n2');
  expect(announcement).not.toContain('n3');
});

test('a change reports where the service runs only if it is running', () => {
  const stopped = settled(edited(shop, ['resource stop shop']), present);
  const stateAfter = (cib: Cib) => planOf(cib, readChange(['shop', '--check', 'true'])).work;
  expect(stateAfter(shop)).toHaveProperty('report.state', 'service');
  expect(stateAfter(stopped)).toHaveProperty('report.state', 'facts');
});

test('a deploy claims that an interrupted --once has been checked only if the operator says so', () => {
  const command = {
    verb: 'deploy',
    name: 'shop',
    release: { run: 'install', undo: 'revert' },
    commandLine: 'deploy',
  } as const;
  expect(planOf(shop, command).work).not.toHaveProperty('rollout.isOnceChecked');
  expect(planOf(shop, { ...command, isOnceChecked: true }).work).toHaveProperty('rollout.isOnceChecked', true);
});

test('a repeated removal reports that the data is still being copied back, until that has ended', () => {
  const command = { verb: 'remove', name: 'shop', commandLine: 'service remove shop' } as const;
  const claim = { kind: 'service-remove-volume', node: 'n1', command: command.commandLine, input: { name: 'shop' } };
  const copying = newProcedure(claim, { runId: 'a', user: 'root', holder: 'n1' }, present.now);
  const ended = withProgress(copying, { ...(progressOf(copying) ?? expect.unreachable()), hasEnded: true });
  const during = (procedure: typeof copying) => () =>
    planOf({ ...empty, status: { ...empty.status, procedure } }, command);
  expect(during(copying)).toThrow('has not finished yet');
  expect(during(ended)).toThrow(expect.objectContaining({ code: 'notFound' }));
});

test("--force accepts a risk to a volume's data, but not a problem", () => {
  const remarks: string[] = [];
  const check = (isForced: boolean, problems: readonly string[]) => () =>
    needNoProblems({ isForced, remark: (text) => void remarks.push(text) } as Planner, 'add it', problems, ['no room']);
  expect(check(false, [])).toThrow('no room');
  expect(check(true, ['no disk'])).toThrow('no disk');
  needNoProblems({ isForced: false } as Planner, 'add it', [], []);
  check(true, [])();
  expect(remarks).toEqual(['warning: no room']);
});
