/**
 * Remedies for findings. Each has a button label, a draft that the console can apply, and the equivalent shell command.
 */
import { defined, sh } from '@systole/kernel';
import type { Remedy, Draft } from '@systole/api';
import { commandFor, plainIds, type ResourceNames } from '@systole/cib';

/** Returns the shell command that is equivalent to a draft. */
export function commandOf(draft: Draft, names: ResourceNames = plainIds): string {
  if ('lines' in draft) return draft.lines.map((line) => line.replace(/^(?:\s*#.*\n)*/, '$&systole ')).join('\n');
  if ('undo' in draft) return `systole history restore ${draft.undo}`;
  if ('revert' in draft) return `systole history revert ${draft.revert}`;
  if ('whatIf' in draft) return whatIfCommand(draft.whatIf);
  switch (draft.act) {
    case 'cleanUp':
      return commandFor(names, 'cleanup', draft.resource, ...(draft.node === undefined ? [] : [draft.node]));
    case 'deploy':
      return sh`systole service deploy ${draft.service}`;
    case 'testDevice':
      return sh`systole stonith test ${draft.device}`;
    case 'fence':
      if (draft.action === 'on') return sh`systole node power on ${draft.node}`;
      return sh`systole node fence ${draft.node} ${draft.action}`;
    case 'confirmDown':
      return sh`systole node clearstate ${draft.node}`;
    case 'forgetFencing':
      return sh`systole stonith cleanup ${draft.node}`;
  }
}

/** Describes the effect of an action. Unlike an edit, an action has no configuration diff to show. */
export function effectOf(draft: Extract<Draft, { act: string }>): string {
  switch (draft.act) {
    case 'cleanUp':
      return `Clears the failures of ${draft.resource}${draft.node === undefined ? '' : ` on ${draft.node}`}, so that they no longer prevent it from running.`;
    case 'deploy':
      return `Restarts ${draft.service} with the release that is installed on the nodes, and stops at the first failure.`;
    case 'testDevice':
      return `Checks that ${draft.device} works. No node is fenced.`;
    case 'fence':
      return draft.action === 'on'
        ? `A fence device powers ${draft.node} on. The node rejoins when its daemon starts.`
        : `A fence device ${draft.action === 'off' ? 'powers off' : 'reboots'} ${draft.node}. Its resources are not stopped first.`;
    case 'confirmDown':
      return `The cluster treats ${draft.node} as powered off without checking. If it is still running, its resources will run twice and may corrupt their data.`;
    case 'forgetFencing':
      return `Clears the fencing history of ${draft.node} from the status.`;
  }
}

function whatIfCommand({
  nodesFailed = [],
  nodesDown = [],
  nodesUp = [],
}: Extract<Draft, { whatIf: object }>['whatIf']): string {
  const flags = [
    ...nodesFailed.map((node) => sh` --node-fail ${node}`),
    ...nodesDown.map((node) => sh` --node-down ${node}`),
    ...nodesUp.map((node) => sh` --node-up ${node}`),
  ];
  return `systole simulate${flags.join('')}`;
}

const remedy = (label: string, draft: Draft): Remedy => ({ label, draft, command: commandOf(draft) });

/** The configuration language reads quotes as a shell does, so one quoted line serves both. */
const commandRemedy = (label: string, line: string): Remedy => remedy(label, { lines: [line] });

/** For a part of a service, it applies to the whole service. */
export function cleanUp(names: ResourceNames, id: string, node?: string): Remedy {
  const draft = { act: 'cleanUp', resource: names.serviceOf(id), ...defined({ node }) } as const;
  const label = `Clean up ${draft.resource}${node === undefined ? '' : ` on ${node}`}`;
  return { label, draft, command: commandOf(draft, names) };
}

const lineOf = ([level, verb, name]: ReturnType<ResourceNames['command']>): string => sh`${level} ${verb} ${name}`;

export const deployAgain = (service: string): Remedy => remedy(`Redeploy ${service}`, { act: 'deploy', service });
export const testDevice = (device: string): Remedy => remedy(`Test ${device}`, { act: 'testDevice', device });
export const fenceAgain = (node: string, action: 'off' | 'reboot'): Remedy =>
  remedy('Retry fencing', { act: 'fence', node, action });
export const fenceNow = (node: string, action: 'off' | 'reboot'): Remedy =>
  remedy('Fence now', { act: 'fence', node, action });
export const switchOn = (node: string): Remedy => remedy('Power on', { act: 'fence', node, action: 'on' });
export const certainlyOff = (node: string): Remedy =>
  remedy(`Confirm that ${node} is powered off…`, { act: 'confirmDown', node });
export const forgetFencing = (node: string): Remedy => remedy('Dismiss', { act: 'forgetFencing', node });
export const endStandby = (node: string): Remedy =>
  commandRemedy(`Take ${node} out of standby`, sh`node online ${node}`);
export const endNodeMaintenance = (node: string): Remedy => commandRemedy('End maintenance', sh`node ready ${node}`);
export const endMaintenance = commandRemedy('End maintenance', 'maintenance off');
export const startAll = commandRemedy('Start all', 'configure property stop-all-resources=false');
export const start = (names: ResourceNames, id: string): Remedy =>
  commandRemedy(`Start ${names.serviceOf(id)}`, lineOf(names.command('start', id)));
export const manage = (resource: string): Remedy =>
  commandRemedy(`Manage ${resource}`, sh`resource manage ${resource}`);
export const endResourceMaintenance = (resource: string): Remedy =>
  commandRemedy('End maintenance', sh`resource maintenance ${resource} off`);
export const removeConstraint = (names: ResourceNames, what: 'ban' | 'preference', id: string): Remedy =>
  commandRemedy(`Remove the ${what}`, lineOf(names.command('clear', id)));
