/** Command lines for the tools that only report. */
import { type Choices, hasAny, type Tool } from './tool.ts';

const asXml = ({ sometimes }: Choices): readonly string[] => sometimes(0.35, '--output-as=xml');
const node = ({ oneOf }: Choices): string => oneOf('alpha', 'beta', 'gamma');

/** Removes the time of the call, which differs between the two runs. */
const withoutNow = (line: string): string =>
  line.replace(/(Last updated:|last_update time=|last-failure[-=]|last-rc-change=).*/, '$1');

const crmMon: Tool = {
  name: 'crm_mon',
  generate: (choices) => [
    '-1',
    ...['-r', '-n', '-A', '-f', '-o', '-t', '-c', '-L', '-R', '-D'].flatMap((flag) => choices.sometimes(0.25, flag)),
    ...choices.sometimes(0.2, `--node=${node(choices)}`),
    ...choices.sometimes(0.25, `--resource=${choices.oneOf('ip', 'grp', 'fs', 'dbs', 'db', 'pair', 'idle', 'nosuch')}`),
    ...choices.sometimes(
      0.2,
      `--${choices.oneOf('include', 'exclude')}=${choices.oneOf('all', 'nodes', 'times,dc', 'options', 'wrong')}`,
    ),
    ...asXml(choices),
  ],
  isParsed: () => true,
  normalize: (line) =>
    withoutNow(line)
      .replace(/(Stack:|stack type=).*/, '$1')
      .replace(/ fencing-(?:enabled|timeout-ms)=\S+/g, ''),
};

const crmSimulate: Tool = {
  name: 'crm_simulate',
  generate: (choices) => [
    '-L',
    ...choices.oneOf([], ['-R'], ['-R'], ['-S'], ['-S']),
    ...choices.sometimes(0.5, choices.oneOf('--node-down', '--node-fail', '--node-up'), node(choices)),
    ...choices.sometimes(0.3, '--op-inject', `ip_monitor_10000@alpha=${choices.oneOf(1, 7)}`),
    ...choices.sometimes(0.2, choices.oneOf('-g', '-r', '-b', '-e'), choices.oneOf('gold', 'silver')),
    ...['-A', '-c'].flatMap((flag) => choices.sometimes(0.2, flag)),
    ...asXml(choices),
  ],
  isParsed: () => true,
  // Independent actions may be executed in any order, and each policy engine words its own reasons.
  normalize: (line) =>
    /(?:Resource|Pseudo|Cluster) action:|(?:pseudo|cluster)_action |rsc_action .*op=/.test(line)
      ? ''
      : withoutNow(line).replace(
          / {2}(?:due to|because) .*?(?= \(blocked\)$|$)|(?<=_action .*) reason=.*?(?= [\w-]+=|$)/,
          '',
        ),
  deliberate: {
    'a remote node stays remote in a simulation with --node-up': ({ argv, aspect, pacemaker }) =>
      aspect === 'output' &&
      hasAny(argv, '--node-up') &&
      /\* OFFLINE: \[.* far |name="far" .*type="member"/.test(pacemaker.stdout),
    'a simulated clear_failcount takes effect': ({ argv, aspect, pacemaker }) =>
      aspect === 'output' && hasAny(argv, '-c') && pacemaker.stdout.includes('clear_failcount'),
  },
};

const crmVerify: Tool = {
  name: 'crm_verify',
  generate({ oneOf, sometimes }, cib) {
    const [from, to] = oneOf<readonly [string, string]>(
      ['', ''],
      ['name="stonith-enabled" value="false"', 'name="stonith-enabled" value="true"'],
      ['score="50"', 'score="many"'],
      ['with-rsc="ip"', 'with-rsc="nosuch"'],
      ['first="ip"', 'first="ip" first-action="begin"'],
      ['<op id="ip-monitor"', '<op id="twice" name="monitor" interval="10s"/><op id="ip-monitor"'],
      ['<op id="ip-monitor"', '<op id="ip-stop" name="stop" interval="0" on-fail="stop"/><op id="ip-monitor"'],
      ['pacemaker-3.9', 'pacemaker-99.0'],
    );
    return ['-X', cib.replace(from, to), ...sometimes(0.3, '-V'), ...sometimes(0.3, '--output-as=xml')];
  },
  deliberate: {
    'a duplicate operation, or an on-fail value that a stop ignores': ({ argv, systole }) =>
      systole.code === 0 && /id="twice"|on-fail="stop"/.test(argv[1] ?? ''),
  },
};

const day = ({ oneOf }: Choices): string => oneOf('2024-02-29', '2026-W01-1', '2027-100', '20300615');
const moment = (choices: Choices): string =>
  `${day(choices)}${choices.oneOf('', ' 12:00:00Z', 'T233000 -05:30', ' 24:00:00 +01:00', ' 10:15:00', ' 25:00:00Z')}`;
const duration = ({ oneOf }: Choices): string => oneOf('P1M', 'P2W', 'PT90M', 'P-3D', 'P1DT59S', 'P1X');

const crmRule: Tool = {
  name: 'crm_rule',
  generate(choices, cib) {
    const { oneOf, sometimes } = choices;
    const expression = oneOf(
      `operation="lt" end="${day(choices)}"/>`,
      `operation="gt" start="${day(choices)}"/>`,
      `operation="in_range" start="2024-01-01" end="${day(choices)}"/>`,
      `operation="in_range" start="${day(choices)}"><duration id="length" years="1"/></date_expression>`,
      `operation="date_spec"><date_spec id="spec" ${oneOf('years="2025"', 'years="2026-2028"', 'hours="1"')}/></date_expression>`,
    );
    const constraint = `<rsc_location id="timed" rsc="ip"><rule id="when" score="1"><date_expression id="date" ${expression}</rule></rsc_location>`;
    return [
      ...sometimes(0.95, '--check'),
      '--rule',
      oneOf('when', 'when', 'when', 'web-beta-rule', 'nosuch'),
      '--date',
      oneOf(day(choices), day(choices), day(choices), 'never'),
      '-X',
      cib.replace('<constraints>', `<constraints>${constraint}`),
      ...asXml(choices),
    ];
  },
  isParsed: () => true,
};

const iso8601: Tool = {
  name: 'iso8601',
  generate: (choices) => [
    ...choices.oneOf(
      ['-d', moment(choices)],
      ['-d', moment(choices), '-D', duration(choices)],
      ['-p', `${day(choices)} 08:00:00Z/${choices.oneOf(`${day(choices)} 09:30:00Z`, duration(choices))}`],
    ),
    ...choices.sometimes(0.5, choices.oneOf('-L', '-O', '-W', '-S', '-s')),
  ],
  isParsed: () => true,
};

const crmError: Tool = {
  name: 'crm_error',
  generate: (choices) => [
    ...choices.sometimes(0.4, '--name'),
    ...asXml(choices),
    ...choices.oneOf(
      ['-X', '-l'],
      ['-X', choices.oneOf('0', '78', '110', '137', '99')],
      ['-r', '--', choices.oneOf('-1001', '-1025')],
      [choices.oneOf('0', '205', '217')],
    ),
  ],
  // Function results have the same numbers and names as in Pacemaker, but our own descriptions.
  isParsed: (argv) => argv.includes('-X') || argv.includes('--name'),
  normalize: (line) =>
    line.replace(/^(pcmk_\w+) - .*/, '$1').replace(/(code=(?:-10|2)\d\d) description=.*?(?= name=|$)/, '$1'),
};

const crmadmin: Tool = {
  name: 'crmadmin',
  generate: (choices) => [
    ...choices.oneOf(['-N'], ['--nodes=cluster'], ['--nodes=guest'], []),
    ...choices.sometimes(0.4, choices.oneOf('-q', '-B')),
    ...asXml(choices),
  ],
  isParsed: (argv) => !hasAny(argv, '--output-as=xml'),
};

export const reportingTools: readonly Tool[] = [crmMon, crmSimulate, crmVerify, crmRule, iso8601, crmError, crmadmin];
