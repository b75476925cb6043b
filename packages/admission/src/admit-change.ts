/**
 * Admission control: the one function that decides whether a change of the CIB is accepted, whatever its route.
 *
 * Only violations that the change introduces count. A stored configuration that breaks a rule can therefore still be
 * changed and repaired.
 */
import type { Override } from '@systole/api';
import { type AgentName, type Cib, clusterOption, type Configuration, diff, emptyConfiguration } from '@systole/cib';
import { checkChangedCib, newFormProblems, type Problem } from '@systole/cib/schema';
import { secondNames } from '@systole/language/edits/renamed-resources';
import { abandonedNodes } from './abandoned-nodes.ts';
import { configuredRecordViolations, recordConstraintViolations, statusRecordViolations } from './copy-records.ts';
import { dataRecordViolations } from './data-records.ts';
import { addedHarm } from './harmful-settings.ts';
import { unsatisfiable } from './lint/constraints.ts';
import { addedFindings } from './lint/finding.ts';
import { valueLengthViolations } from './lint/identifiers.ts';
import { nameViolations } from './lint/names.ts';
import { type ParameterChange, parameterChanges, rejectedParameters, type Validate } from './lint/own-agents.ts';
import { type AgentLookup, changedPrimitives, parameterViolations } from './lint/parameters.ts';
import { unknownMembers } from './lint/references.ts';
import { addedViolations } from './lint/rules.ts';
import { suspicious, type Violation } from './lint/violation.ts';
import { storedMasks } from './masked-secrets.ts';
import { removedMembers } from './removed-members.ts';
import { bytesOf, growthOf, growthViolations, messageViolations } from './size.ts';
import { ticketViolations } from './tickets.ts';
import { type ChangeSource, volumeViolations } from './volumes.ts';

/** What the decision depends on besides the two CIBs. */
export interface AdmissionFacts {
  /** Unix time in milliseconds. */
  readonly now: number;
  /** The limit for one message and for the CIB (`message_max`). Absent: sizes are not checked. */
  readonly messageBytesMax?: number;
  /** A takeover is in progress, and Pacemaker still manages the services of this machine. */
  readonly isBesidePacemaker?: boolean;
  /** Metadata of the agents that `agentsToDescribe` names. Absent: parameters are not checked. */
  readonly agents?: AgentLookup;
  /** The nodes in the configuration file. Absent: the removal of members is not checked. */
  readonly listedNodes?: readonly string[];
  /** The verdicts of our own agents on what `parametersToValidate` names. Absent: they are not asked. */
  readonly validate?: Validate;
  readonly override?: Override;
  /** The change comes from one of Pacemaker's tools. */
  readonly isFromTool?: boolean;
  /** Absent: changes of replicated volumes, and of the records of current copies, are not checked. */
  readonly source?: ChangeSource;
  /** Present if the configuration has changed since the author read it: returns the result that they expected. */
  readonly intended?: () => Configuration | undefined;
}

export interface Admission {
  /** The change is refused unless this is empty. */
  readonly errors: readonly Violation[];
  readonly warnings: readonly Violation[];
  /** `refused`: the change is valid, but not in the current state of the cluster. */
  readonly code: 'invalid' | 'refused';
  /** The errors as paths into the CIB, if it does not match the schema. */
  readonly problems?: readonly Problem[];
}

/** `after` may have any shape: it is checked against the schema before anything else reads it. */
export function admitChange(before: Cib, after: Cib, facts: AdmissionFacts): Admission {
  const checked = checkChangedCib(before, after);
  if (!checked.ok)
    return { errors: checked.error.map(schemaViolation), warnings: [], code: 'invalid', problems: checked.error };
  const { errors, warnings } = decide(
    [
      ...ruleViolations(before, after, facts).map(({ isAcceptedByPacemaker, ...violation }): Violation =>
        isAcceptedByPacemaker && facts.isFromTool === true ? { ...violation, level: 'warning' } : violation,
      ),
      ...sizeViolations(before, after, facts),
      ...[statusRecordViolations, configuredRecordViolations].flatMap((check) =>
        facts.source === undefined ? [] : check(before, after, facts.source.origin),
      ),
      ...ticketViolations(before.status.tickets, after.status.tickets),
    ],
    facts.override,
  );
  const removals = decide(
    facts.listedNodes === undefined ? [] : removedMembers(before, after, facts.listedNodes),
    undefined,
  );
  return {
    errors: [...errors, ...guards(before, after, facts), ...removals.errors],
    warnings: [
      ...(errors.length === 0 ? abandonedNodes(before, after, facts.now) : []),
      ...warnings,
      ...removals.warnings,
    ],
    code: errors.length === 0 ? 'refused' : 'invalid',
  };
}

/** The agents whose metadata `admitChange` will ask for. */
export function agentsToDescribe(before: Cib, after: Cib): readonly AgentName[] {
  if (before.configuration === after.configuration || newFormProblems(before, after).length > 0) return [];
  return changedPrimitives(before.configuration, after.configuration).map(({ agent }) => agent);
}

/** The parameters that `admitChange` will have validated. */
export const parametersToValidate = (before: Cib, after: Cib): readonly ParameterChange[] =>
  newFormProblems(before, after).length > 0 ? [] : parameterChanges(before.configuration, after.configuration);

/** Transient attributes are part of the CIB and are sent as one message, so the same limits apply to them. */
export function admitAttributes(
  cib: Cib,
  { node, values }: { readonly node: string; readonly values: Readonly<Record<string, string | null>> },
  messageBytesMax: number,
): Admission {
  const pairs = Object.entries(values).flatMap(([name, value]) => (value === null ? [] : [{ name, value }]));
  const written = { id: node, name: node, attributes: [{ pairs }], utilization: [] };
  const replaced = (cib.status.nodes.find(({ id, name = id }) => name === node)?.transientAttributes ?? [])
    .flatMap((set) => set.pairs)
    .filter(({ name = '' }) => Object.hasOwn(values, name));
  const growth = bytesOf(pairs) - bytesOf(replaced);
  return decide(
    [
      ...pairs.flatMap((pair) => valueLengthViolations(`node ${node}`, pair)),
      ...nameViolations({ ...emptyConfiguration, nodes: [written] }),
      ...messageViolations(values, messageBytesMax),
      ...growthViolations(cib, { configuration: 0, status: growth }, messageBytesMax),
    ],
    // Agents do not retry, and a takeover copies attributes as they are, so only a limit refuses them.
    'import',
  );
}

function decide(violations: readonly Violation[], override: Override | undefined): Admission {
  const refuses = (violation: Violation): boolean =>
    violation.level === 'error' &&
    (override === undefined ||
      violation.override === undefined ||
      (violation.override === 'import' && override === 'force'));
  return {
    code: 'invalid',
    errors: violations.filter(refuses),
    warnings: violations
      .filter((violation) => !refuses(violation))
      .map(({ override: _override, ...violation }) => ({ ...violation, level: 'warning' })),
  };
}

const schemaViolation = ({ path, message, advice = 'correct or remove it' }: Problem): Violation => ({
  code: 'schema.invalid',
  level: 'error',
  text: `${path}: ${message}`,
  advice,
});

function ruleViolations(
  { configuration: old }: Cib,
  { configuration }: Cib,
  { agents, validate, intended, source }: AdmissionFacts,
): readonly Violation[] {
  if (old === configuration) return [];
  const byMetadata = agents === undefined ? [] : parameterViolations(old, configuration, agents);
  const refused = new Set(byMetadata.flatMap(({ level, id }) => (level === 'error' ? [id] : [])));
  return [
    ...addedViolations(old, configuration),
    ...dataRecordViolations(old, configuration, source),
    ...addedHarm(old, configuration),
    ...storedMasks(old, configuration),
    ...byMetadata,
    ...(validate === undefined
      ? []
      : rejectedParameters(
          parameterChanges(old, configuration).filter(({ id }) => !refused.has(id)),
          validate,
        )),
    ...(intended === undefined ? [] : clashes(old, configuration, intended)),
  ];
}

/** Errors that an author may commit knowingly, but has not seen, because they arise only with a concurrent change. */
function clashes(
  before: Configuration,
  after: Configuration,
  intended: () => Configuration | undefined,
): readonly Violation[] {
  const errorsOf = (configuration: Configuration): readonly Violation[] => [
    ...unsatisfiable(configuration).filter(({ level }) => level === 'error'),
    ...unknownMembers(configuration),
  ];
  const errors = errorsOf(after);
  const added = errors.length === 0 ? [] : addedFindings(errorsOf(before), errors);
  const expected = added.length === 0 ? undefined : intended();
  return (expected === undefined ? [] : addedFindings(errorsOf(expected), added)).map(({ code, id = '', text }) =>
    suspicious([code, id], `together with a concurrent change: ${text}`, 'see systole history changes'),
  );
}

function sizeViolations(before: Cib, after: Cib, { messageBytesMax }: AdmissionFacts): readonly Violation[] {
  if (messageBytesMax === undefined) return [];
  return [
    ...messageViolations(diff(before, after), messageBytesMax),
    ...growthViolations(before, growthOf(before, after), messageBytesMax),
  ];
}

/** Changes that would start a second copy of a running service, or endanger the data of a volume or a database. No override applies. */
function guards(
  before: Cib,
  after: Cib,
  { isBesidePacemaker = false, now, source }: AdmissionFacts,
): readonly Violation[] {
  if (before.configuration === after.configuration) return [];
  return [
    ...(isBesidePacemaker ? secondManager(after) : []),
    ...secondNames(before, after, now).map((finding) => ({ ...finding, code: 'resource.renamed' })),
    ...(source === undefined ? [] : replicaViolations(before, after, source)),
  ];
}

/** The record of a volume that the change redefines is not worth a second error. */
function replicaViolations(before: Cib, after: Cib, source: ChangeSource): readonly Violation[] {
  const violations = volumeViolations(before.configuration, after.configuration, source);
  return violations.length > 0 ? violations : recordConstraintViolations(before, after, source.origin);
}

/** While Pacemaker manages the services of a machine, this cluster may have resources only in maintenance mode. */
function secondManager({ configuration }: Cib): readonly Violation[] {
  if (configuration.resources.length === 0 || clusterOption(configuration, 'maintenance-mode')) return [];
  return [
    {
      code: 'takeover.secondManager',
      level: 'error',
      text: 'Pacemaker still manages the services on this machine, and two cluster managers would both start and stop them',
      advice:
        'migrate them first (systole takeover switch), or add resources in maintenance mode (systole maintenance on)',
    },
  ];
}
