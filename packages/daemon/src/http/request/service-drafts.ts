/** The console's drafts that run a `service` command: their preview is its dry run, and their outcome its answer. */
import type { ActionOutcome, ConsoleDraft, Plan, Release, ServiceDraft } from '@systole/api';
import { type Configuration, formatVersion, servicesOfConfiguration } from '@systole/cib';
import { defined, sh, SystoleError } from '@systole/kernel';
import { withEdits } from '@systole/services/definition/concurrent-edit';
import { equivalentCommand, stackEntry } from '@systole/services/definition/equivalents';
import type { Definition } from '@systole/services/definition/options';
import { definitionOf } from '@systole/services/definition/stored';
import { nameProblem, type Parsed, parseDefinition, parseOptions } from '@systole/services/definition/validation';
import { serviceNamed } from '@systole/services/parts';
import type { ServiceCommand } from '@systole/services/planning/command';
import type { Backend, CommandAnswer } from './backend.ts';
import { configurationAt } from './rollback.ts';

export const isServiceDraft = (draft: ConsoleDraft): draft is ServiceDraft => 'service' in draft;

const releaseOf = (draft: ServiceDraft): Release | undefined => (draft.act === 'deploy' ? draft.release : undefined);

/** Whether it only runs programs that the service already has. All other drafts need `console.may: configure`. */
export const isOperating = (draft: ServiceDraft): boolean =>
  draft.isForced !== true &&
  (draft.act === 'run' || draft.act === 'backup' || (draft.act === 'deploy' && releaseOf(draft) === undefined));

/** @throws SystoleError `invalid`, with the problem of each option in its details. */
function valid({ definition, problems }: Parsed, ofName?: string): Definition {
  const texts = [ofName ?? [], problems.map(({ text }) => text)].flat();
  if (texts.length > 0)
    throw new SystoleError('invalid', texts.join('\n'), {
      details: { problems, ...(ofName !== undefined && { option: 'name' }) },
    });
  return definition;
}

export const validDefinition = (name: string, given: unknown): Definition =>
  valid(parseDefinition(given), nameProblem(name));

/** Some options of an existing service. */
export const validOptions = (given: unknown): Definition => valid(parseOptions(given));

export interface PreparedCommand {
  readonly command: ServiceCommand;
  /** Changes with the draft and with the service's definition. It contains secrets. */
  readonly sameness: string;
  readonly plan: Omit<Plan, 'shown'>;
}

/** Asks no other node. @throws SystoleError if the draft is invalid, or conflicts with another user's change. */
export function prepareCommand(backend: Pick<Backend, 'node'>, draft: ServiceDraft): PreparedCommand {
  const { command, sameness, plan } = prepareUnforced(backend, draft);
  if (draft.isForced !== true) return { command, sameness, plan };
  const forced = { asks: 'name', name: plan.name ?? 'force', command: plan.command.replace(' ', ' --force ') } as const;
  return { command: { ...command, isForced: true }, sameness, plan: { ...plan, ...forced } };
}

function prepareUnforced(backend: Pick<Backend, 'node'>, draft: ServiceDraft): PreparedCommand {
  const { configuration, version } = backend.node.cib;
  const { service: name } = draft;
  const isNew = draft.act === 'define' && draft.base === undefined;
  if (isNew && servicesOfConfiguration(configuration).some((one) => one.name === name))
    throw new SystoleError('refused', `${name} already exists`, { details: { option: 'name' } });
  const current = isNew ? {} : existing(configuration, name);
  const sameness = JSON.stringify([draft, current]);
  const plan = { base: formatVersion(version), difference: '', asks: 'yes', findings: [], steps: [] } as const;
  if (draft.act === 'backup') {
    const isTest = draft.isTest === true;
    const commandLine = sh`service backup ${name}` + (isTest ? ' --test' : '');
    return {
      command: { verb: 'backup', name, commandLine, isTest },
      sameness,
      plan: { ...plan, command: `systole ${commandLine}` },
    };
  }
  if (draft.act === 'restore') {
    const { at } = draft;
    const time = at === undefined ? '' : ` --at ${new Date(at).toISOString().replace('.000', '')}`;
    const commandLine = `${sh`service restore ${name}`}${time} --replace`;
    return {
      command: { verb: 'restore', name, commandLine, isConfirmed: true, ...defined({ at }) },
      sameness,
      plan: { ...plan, command: `systole ${commandLine}`, asks: 'name', name },
    };
  }
  if (draft.act !== 'define') {
    const release = releaseOf(draft);
    const options = Object.entries(release ?? {}).map(([key, value]) => ` ${sh`--${key} ${value}`}`);
    return {
      command: {
        verb: draft.act,
        name,
        commandLine: sh`service ${draft.act} ${name}`,
        ...defined({ release }),
        ...(draft.act === 'remove' && { seen: { definition: current } }),
      },
      sameness,
      plan: {
        ...plan,
        command: sh`systole service ${draft.act} ${name}` + options.join(''),
        ...(draft.act === 'remove' && { asks: 'name', name }),
      },
    };
  }
  const definition =
    draft.base === undefined
      ? validDefinition(name, draft.definition)
      : withEdits(
          current,
          existing(configurationAt(backend, draft.base), name),
          validOptions(draft.definition),
          draft.overwrites,
        );
  const commandLine = equivalentCommand(configuration, name, definition);
  return {
    command: { verb: 'match', name, commandLine, definition, seen: isNew ? {} : { definition: current } },
    sameness,
    plan: {
      ...plan,
      command: `systole ${commandLine}`,
      stackEntry: stackEntry(name, definition),
    },
  };
}

const existing = (configuration: Configuration, name: string): Definition =>
  definitionOf(configuration, serviceNamed(configuration, name).name);

/** The console marks warnings itself. */
export const withoutLevel = (remark: string): string => remark.replace(/^(?:warning|note): /, '');

export const outcomeOfCommand = (answer: CommandAnswer): ActionOutcome =>
  answer.ok
    ? { isFulfilled: true, answer: answer.value.text, unmet: [], warnings: answer.value.remarks.map(withoutLevel) }
    : { isFulfilled: false, text: answer.message, unmet: [], warnings: [] };
