/** The one function that plans a `service` command, for the shell, the API, the console and the simulator. */
import { servicesOfConfiguration } from '@systole/cib';
import { defined, SystoleError } from '@systole/kernel';
import { needNoLostChange, settingsOf } from '../definition/concurrent-edit.ts';
import type { Definition } from '../definition/options.ts';
import { databaseNamed } from '../definition/database.ts';
import { definitionOf, loadService } from '../definition/stored.ts';
import { requestRun } from '../jobs/request-run.ts';
import { serviceNamed } from '../parts.ts';
import { needBackupsPossible, planBackup, planReplacement } from './backups.ts';
import { requestOf, type ServiceCommand } from './command.ts';
import { planDatabaseRestart } from './database-restart.ts';
import { planRotation } from './database-rotation.ts';
import { planDeploy, planRestart } from './deploy.ts';
import { kindOf } from './kinds.ts';
import { ChoiceNeeded } from './local-data.ts';
import type { Message, Planned, ServicePlan } from './plan.ts';
import type { Environment, Planner, Planning } from './planner.ts';
import { planPublish } from './publish.ts';
import { planRemove } from './remove.ts';
import { planReplace } from './volume-repair.ts';

/** Changes nothing in the cluster. Unless the command is a dry run, it may store a new version for the plan to install. */
export function* planCommand(command: ServiceCommand, environment: Environment): Planning<Planned> {
  const { commandLine, directory = '/', isDryRun = false, isForced = false, mayAsk = false } = command;
  const messages: Message[] = [];
  const planner: Planner = {
    ...environment,
    commandLine,
    directory,
    isDryRun,
    isForced,
    mayStartServers: !isDryRun || command.willApply === true,
    mayAsk: mayAsk && !isDryRun && !isForced,
    remark: (text) => void messages.push({ text }),
    progress: (text) => void messages.push({ text, isProgress: true }),
  };
  try {
    return { messages, plan: yield* planOf(planner, command) };
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    const { code, message, details } = error;
    const choice = error instanceof ChoiceNeeded ? error.choice : undefined;
    return { messages, refusal: { code, message, details, ...defined({ choice }) } };
  }
}

function* planOf(planner: Planner, command: ServiceCommand): Planning<ServicePlan> {
  switch (command.verb) {
    case 'replace-copy':
      return yield* planReplace(planner, command);
    case 'deploy':
      return yield* planDeploy(planner, command);
    case 'restart': {
      const { configuration } = planner.cib;
      return definitionOf(configuration, command.name).database === undefined
        ? yield* planRestart(planner, command)
        : planDatabaseRestart(planner, databaseNamed(configuration, command.name));
    }
    case 'publish':
      return yield* planPublish(planner, command);
    case 'rotate-password':
      return planRotation(planner, command.name);
    case 'backup':
      return planBackup(planner, command);
    case 'restore':
      return planReplacement(planner, command);
    case 'run':
      return planRun(planner, command.name);
    case 'add':
    case 'match':
    case 'set':
    case 'remove':
      return yield* planDefinition(planner, command);
  }
}

function planRun({ cib, status }: Planner, name: string): ServicePlan {
  const { node } = requestRun(cib, status.jobs ?? [], name, '').job;
  const text = `${name} would run now on ${node}. Its schedule is not changed.`;
  return {
    action: 'unchanged',
    differences: [],
    preview: { facts: { service: name, node }, text },
    work: { type: 'run' },
  };
}

/** The commands that replace the definition of a service. A removal replaces it with none. */
function planDefinition(planner: Planner, command: ServiceCommand): Planning<ServicePlan> {
  const { configuration } = planner.cib;
  const { name, verb, seen } = command;
  const service =
    verb === 'set'
      ? serviceNamed(configuration, name)
      : servicesOfConfiguration(configuration).find((one) => one.name === name);
  const existing = service && { service, loaded: loadService(configuration, service) };
  const request = 'definition' in command ? requestOf(command, existing?.loaded) : undefined;
  const wanted: Definition = { ...request?.definition, ...request?.protection };
  if (seen !== undefined)
    needNoLostChange(
      name,
      seen.definition && settingsOf(seen.definition),
      existing && settingsOf(existing.loaded.current),
      settingsOf(wanted),
    );
  if (request === undefined) return planRemove(planner, name);
  needBackupsPossible(
    planner,
    { ...request.definition, ...defined({ data: request.storage?.directories ?? request.definition.data }) },
    existing?.loaded.current,
  );
  const kind = kindOf(request.definition);
  return existing === undefined || verb === 'add'
    ? kind.add(planner, request)
    : kind.change(planner, request, existing);
}
