import { describe, expect, it } from 'vitest';
import {
  alertMeta,
  type AttributeSet,
  clusterOption,
  clusterOptions,
  type Configuration,
  emptyCib,
  emptyConfiguration,
  exportCib,
  fenceParameters,
  importCib,
  nodeAttributes,
  operationAttributes,
  optionProblems,
  type OptionTable,
  type Primitive,
  readClusterOptions,
  references,
  resourceMeta,
  type Rule,
  watchdogTimeoutMs,
  withFencingAlias,
} from '../src/index.ts';

const set = (id: string, values: Record<string, string>, more: Partial<AttributeSet> = {}): AttributeSet => ({
  id,
  pairs: Object.entries(values).map(([name, value]) => ({ name, value })),
  ...more,
});
const withOptions = (...options: AttributeSet[]): Configuration => ({ ...emptyConfiguration, options });
const withPrimitive = (more: Partial<Primitive>): Configuration => ({
  ...emptyConfiguration,
  resources: [
    {
      kind: 'primitive',
      id: 'web',
      agent: { class: 'lsb', type: 'nginx' },
      meta: [],
      parameters: [],
      utilization: [],
      operations: { list: [] },
      ...more,
    },
  ],
});
const since2000: Rule = { expressions: [{ type: 'date', operation: 'gt', start: '2000-01-01' }] };
const report = (configuration: Configuration): readonly string[] =>
  optionProblems(configuration).map(({ level, text, advice }) => `${level}: ${text} -> ${advice}`);

describe('the option tables', () => {
  const tables: OptionTable[] = [
    clusterOptions,
    resourceMeta,
    operationAttributes,
    alertMeta,
    fenceParameters,
    nodeAttributes,
  ];

  it('have only defaults that are valid', () => {
    for (const [name, option] of tables.flatMap((table) => Object.entries(table)))
      for (const value of [option.default, option.ifInvalid].filter((each) => each !== undefined))
        expect(option.type.parse(value).problem, name).toBeUndefined();
  });
});

describe('reading cluster options', () => {
  it('prefers the bootstrap set, then the higher score, then the later set', () => {
    const low = set('low', { 'batch-limit': '1' });
    const later = set('later', { 'batch-limit': '2' });
    const high = set('high', { 'batch-limit': '3' }, { score: 100 });
    const bootstrap = set('cib-bootstrap-options', { 'batch-limit': '4' });
    expect(clusterOption(withOptions(low, later), 'batch-limit')).toBe(2);
    expect(clusterOption(withOptions(high, low, later), 'batch-limit')).toBe(3);
    expect(clusterOption(withOptions(bootstrap, high, low), 'batch-limit')).toBe(4);
  });

  it('accepts former names, aliases and any letter case', () => {
    const configuration = withOptions(set('a', { 'stonith-enabled': 'OFF', 'no-quorum-policy': 'Suicide' }));
    expect(clusterOption(configuration, 'fencing-enabled')).toBe(false);
    expect(clusterOption(configuration, 'no-quorum-policy')).toBe('fence');
    expect(readClusterOptions(configuration).written('fencing-enabled')).toBe('OFF');
    expect(clusterOption(configuration, 'fencing-grace')).toBe(3250);
  });

  it('applies a date rule only to options that allow one, and reports the others', () => {
    const configuration = withOptions(
      set('a', { 'fencing-enabled': 'false', 'maintenance-mode': 'true' }, { rule: since2000 }),
    );
    const options = readClusterOptions(configuration, { now: 1_700_000_000, references: references(configuration) });
    expect([options.get('fencing-enabled'), options.get('maintenance-mode')]).toEqual([true, true]);
    expect(optionProblems(configuration)).toMatchObject([
      { level: 'error', kind: 'date-rule', name: 'fencing-enabled' },
    ]);
  });

  it('falls back to the default or the nearest bound for a stored value that is invalid, and reports it', () => {
    const configuration = withOptions(set('a', { 'fencing-enabled': 'flase', 'ticket-lease': '1s' }));
    expect([clusterOption(configuration, 'fencing-enabled'), clusterOption(configuration, 'ticket-lease')]).toEqual([
      true,
      10_000,
    ]);
    expect(report(configuration)).toEqual([
      'error: property: fencing-enabled=flase is not a boolean -> did you mean false?',
      'error: property: ticket-lease=1s is too small -> use at least 10s',
    ]);
  });
});

describe('the alias for fencing-enabled=false', () => {
  const cib = { ...emptyCib, configuration: withOptions(set('a', { 'fencing-enabled': 'no' })) };

  it('is shown, and changes the option if a program changes it', () => {
    const shown = exportCib(withFencingAlias(cib));
    expect(shown).toContain('name="stonith-enabled" value="false"');
    const changed = importCib(shown.replace('value="false"', 'value="true"'));
    expect(changed.ok && changed.value.cib.configuration.options[0]?.pairs).toMatchObject([
      { name: 'fencing-enabled', value: 'true' },
    ]);
  });
});

describe('the watchdog timeout', () => {
  it.each([
    ['10', 5000, 10_000],
    ['-1', 5000, 10_000],
    ['-1', undefined, 0],
    ['0', 5000, 0],
  ])('%s with a watchdog of %s ms is %s ms', (value, own, expected) => {
    expect(watchdogTimeoutMs(withOptions(set('a', { 'stonith-watchdog-timeout': value })), own)).toBe(expected);
  });
});

describe('the list of problems', () => {
  it('ignores agent-defined and user-defined names, and reports typos and unsupported options', () => {
    const values = {
      mysql_REPL_INFO: 'x',
      'Stonith-Enabled': 'no',
      'no-qorum-policy': 'stop',
      'election-timeout': '5s',
    };
    expect(report(withOptions(set('a', { ...values, 'remove-after-stop': 'false' })))).toEqual([
      'error: property: Stonith-Enabled is unknown and has no effect -> did you mean stonith-enabled?',
      'warning: property: no-qorum-policy is unknown and has no effect -> did you mean no-quorum-policy?',
      'warning: property: election-timeout is not supported and has no effect -> the DC is chosen without an election',
    ]);
  });

  it('reports a former name that the current name overrides with another value', () => {
    const both = (value: string): Configuration =>
      withOptions(set('a', { 'stonith-enabled': value, 'fencing-enabled': 'true' }));
    expect(optionProblems(both('false'))).toMatchObject([{ kind: 'overridden', name: 'stonith-enabled' }]);
    expect(optionProblems(both('yes'))).toEqual([]);
  });

  it('covers meta attributes, utilization and operations', () => {
    const monitor = {
      name: 'monitor',
      interval: '0.5s',
      timeout: '1m30s',
      onFail: 'restrat',
      meta: [],
      parameters: [],
    };
    const configuration = withPrimitive({
      meta: [set('m', { 'target-role': 'Stoped', 'failure-timeout': '2mins' })],
      utilization: [set('u', { memory: '4G' })],
      operations: { list: [monitor] },
    });
    expect(report(configuration)).toEqual([
      'error: web: target-role=Stoped is not one of Started, Stopped, Promoted, Unpromoted -> did you mean Stopped?',
      'error: web: utilization memory=4G is not an integer -> use digits only, without a unit',
      'error: web op monitor: interval=0.5s is read as 0s, because fractions are not supported -> write 500ms',
      'warning: web op monitor: timeout=1m30s is read as 1min, because nothing may follow the unit -> write 90s',
      expect.stringMatching(/^error: web op monitor: on-fail=restrat .* did you mean restart\?$/),
    ]);
  });

  it("covers the pcmk parameters of fence devices, and not the agent's own", () => {
    const values = { ip: 'x', pcmk_delay_base: 'n1:5s;n2', pcmk_host_lsit: 'n1', pcmk_off_timeout: 'lrm://' };
    const device = withPrimitive({ agent: { class: 'stonith', type: 'fence_x' }, parameters: [set('p', values)] });
    expect(report(device)).toEqual([
      'error: web: pcmk_delay_base=n1:5s;n2 is not a list of nodes and durations -> write for example node1:10s;node2:0',
      'error: web: pcmk_host_lsit is unknown and has no effect -> did you mean pcmk_host_list?',
    ]);
  });
});
