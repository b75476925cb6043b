/** Translates the drop-ins of `pacemaker.service` for `systoled.service`, and reports what cannot be carried over. */
import type { TakeoverFinding } from './finding.ts';

export interface DropIn {
  readonly path: string;
  readonly text: string;
}

export interface TranslatedDropIns {
  /** Lines for the `[Unit]` section. */
  readonly dependencies: readonly string[];
  /** Lines for the `[Service]` section. */
  readonly limits: readonly string[];
  readonly findings: readonly TakeoverFinding[];
}

const dependency = /^(?:Wants|After|Before)$/u;
/** These become `Wants`: the required unit may stop together with Corosync, and would stop the daemon during the switch. */
const requirement = /^(?:Requires|BindsTo)$/u;
/** The daemon needs its own `LimitRTPRIO`, and Node.js reserves more address space than Pacemaker. */
const limit = /^(?:Limit(?!RTPRIO$|AS$|DATA$)[A-Z]+|TimeoutStopSec)$/u;
/** Units that the takeover stops, and the daemon's own. */
const clusterUnit = /^(?:corosync(?:-qdevice|-notifyd)?|pacemaker|sbd|dlm|systoled)\.service$/u;

const settingsOf = (text: string): readonly (readonly [name: string, value: string])[] =>
  text
    .replaceAll(/^[ \t]*[#;].*\n?/gmu, '')
    .replaceAll(/\\\r?\n/gu, ' ')
    .split('\n')
    .flatMap((line) => {
      const [, name, value = ''] = /^(\w+)\s*=\s*(.*)$/u.exec(line.trim()) ?? [];
      return name === undefined ? [] : [[name, value] as const];
    });

/** `dropIns` must be in the order in which systemd applies them. */
export function translateDropIns(dropIns: readonly DropIn[]): TranslatedDropIns {
  const all = dropIns.map(translateDropIn);
  return {
    dependencies: all.flatMap(({ dependencies }) => dependencies),
    limits: all.flatMap(({ limits }) => limits),
    findings: all.flatMap(({ findings }) => findings),
  };
}

function translateDropIn({ path, text }: DropIn): TranslatedDropIns {
  const dependencies: string[] = [];
  const limits: string[] = [];
  const findings: TakeoverFinding[] = [];
  const differs = (
    what: string,
    advice = 'if it is still needed, add it after the switch: systemctl edit systoled',
  ): void => {
    findings.push({ level: 'different', about: path, text: `${path}: ${what}`, advice });
  };
  for (const [name, value] of settingsOf(text)) {
    if (limit.test(name)) limits.push(`${name}=${value}`);
    else if (name === 'RequiresMountsFor') dependencies.push(`${name}=${value}`);
    else if (dependency.test(name) || requirement.test(name)) {
      const units = value
        .split(/\s+/u)
        .filter((unit) => !clusterUnit.test(unit))
        .join(' ');
      if (units === '') continue;
      dependencies.push(`${requirement.test(name) ? 'Wants' : name}=${units}`);
      if (requirement.test(name)) differs(`${name}=${units} becomes Wants=, so systoled also runs without it`);
    } else if (name.startsWith('Environment'))
      differs(
        `${name}= is not copied`,
        'put the variables that agents need in environment_file (docs/reference/configuration.md)',
      );
    else if (name !== 'Description' && name !== 'Documentation' && value !== '') differs(`${name}= is not copied`);
  }
  const copied = [...dependencies, ...limits].join(', ');
  if (copied !== '')
    findings.push({
      level: 'known',
      about: path,
      text: `${path}: "takeover begin" copies ${copied} to systoled.service`,
      advice: 'no action required',
    });
  return { dependencies, limits, findings };
}
