/** The route that plans `service` commands. The planner runs in the query process, and this thread only executes its requests. */
import { randomUUID } from 'node:crypto';
import type { ServiceCommandRequest } from '@systole/api';
import type { Client } from '@systole/api/client';
import { servicesOfConfiguration, withQuorum } from '@systole/cib';
import { verifiesDefinitions } from '@systole/crm';
import { ok, SystoleError } from '@systole/kernel';
import { serviceOptions } from '@systole/services/definition/options';
import type { ServiceCommand } from '@systole/services/planning/command';
import type { RouteCall } from '@systole/services/planning/planner';
import { networkReport } from '@systole/status/network-report';
import type { PlanningReply } from '../../host/answers/planning-sessions.ts';
import type { Backend } from '../request/backend.ts';
import type { SomeHandlers } from '../request/dispatch.ts';
import { ownClient } from '../request/own-client.ts';
import { presentOf } from '../request/present.ts';
import type { App } from '../request/respond.ts';
import { validDefinition, validOptions } from '../request/service-drafts.ts';

/** @throws SystoleError `invalid` */
function validCommand(request: ServiceCommandRequest, existing: readonly string[]): ServiceCommand {
  const { verb, name, definition, removals = [], from, to, device } = request;
  const unknown = removals.find(({ key }) => !Object.hasOwn(serviceOptions, key));
  if (unknown !== undefined) throw new SystoleError('invalid', `unknown option "${unknown.key}"`);
  if (verb === 'add' || (verb === 'match' && !existing.includes(name)))
    return { ...request, definition: validDefinition(name, definition) } as ServiceCommand;
  // The planner checks the rules between these options and the current ones.
  if (verb === 'set' || verb === 'match') return { ...request, definition: validOptions(definition) } as ServiceCommand;
  if (verb === 'replace-copy' && [from, to, device].includes(undefined))
    throw new SystoleError('invalid', 'replace-copy requires "from", "to" and "device"');
  if (definition !== undefined) throw new SystoleError('invalid', `${verb} takes no definition`);
  return request as ServiceCommand;
}

/** Every call gets a reply, so that its session ends. */
async function replyTo(client: Client, { args }: RouteCall): Promise<PlanningReply> {
  try {
    return { value: await client.request(...args) };
  } catch (error) {
    const { code, message, details } =
      error instanceof SystoleError ? error : new SystoleError('failed', String(error));
    return { code, message, details };
  }
}

export const servicePlanHandlers = (backend: Backend, app: App) =>
  ({
    planServices: async ({ body, access }) => {
      const existing = servicesOfConfiguration(access.configuration()).map(({ name }) => name);
      const commands = body.commands.map((one) => validCommand(one, existing));
      const client = ownClient(app, access.caller);
      const status = await access.currentStatus();
      const { cib, present } = presentOf(backend);
      const isUpgraded = backend.node.controller.supports(verifiesDefinitions);
      const view = { status, present, settings: networkReport(backend), isUpgraded };
      const session = randomUUID();
      let progress = await backend.answers.plan(
        { session, commands, view, mayRunAgents: access.writesAll },
        access.writesAll ? cib : withQuorum(access.cib(), cib.header.hasQuorum === true),
      );
      while (progress.ok && 'calls' in progress.value) {
        const replies = await Promise.all(progress.value.calls.map((call) => replyTo(client, call)));
        progress = await backend.answers.plan({ session, replies });
      }
      return progress.ok ? ok(progress.value as { readonly results: readonly object[] }) : progress;
    },
  }) satisfies SomeHandlers;
