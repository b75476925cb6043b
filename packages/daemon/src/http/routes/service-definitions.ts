/** The routes that read the definition of a service, and that make a service match one. The console's form reads it too. */
import { consoleRoutes, type DefinedService, type ServiceForm } from '@systole/api';
import { defined, ok, SystoleError } from '@systole/kernel';
import { seenIn } from '@systole/services/definition/concurrent-edit';
import { withoutSecrets } from '@systole/services/definition/differences';
import { equivalentCommand } from '@systole/services/definition/equivalents';
import { formFields } from '@systole/services/definition/form';
import { manualEdits } from '@systole/services/definition/manual-edits';
import { loadService } from '@systole/services/definition/stored';
import { serviceNamed } from '@systole/services/parts';
import type { Backend } from '../request/backend.ts';
import type { CallerAccess } from '../request/caller-access.ts';
import type { Outcome, SomeHandlers } from '../request/dispatch.ts';
import { type App, readerRoute, refuse } from '../request/respond.ts';
import { configurationAt } from '../request/rollback.ts';
import { validDefinition } from '../request/service-drafts.ts';

/** The caller must be allowed to read everything. One who may not change the service sees no value of a variable. */
function definedService(access: CallerAccess, name: string): Outcome<DefinedService> {
  const { configuration, version } = access.cib();
  try {
    const service = serviceNamed(configuration, name);
    const loaded = loadService(configuration, service);
    return ok({
      name,
      definition: withoutSecrets(loaded.current),
      manualEdits: manualEdits(configuration, service, loaded),
      epoch: version.epoch,
    });
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    return { ok: false, code: error.code, message: error.message };
  }
}

export function serviceDefinitionHandlers(backend: Backend) {
  return {
    getServiceDefinition: ({ query, access }) => definedService(access, query.name ?? ''),
    matchService: async ({ body: { base, ...body }, access }) => {
      const definition = validDefinition(body.name, body.definition);
      const configuration = base === undefined ? backend.node.cib.configuration : configurationAt(backend, base);
      const seen = seenIn(configuration, body.name);
      const commandLine = equivalentCommand(backend.node.cib.configuration, body.name, definition);
      const command = { ...body, verb: 'match', commandLine, definition, seen } as const;
      const { started } = await backend.services.run(command, access.caller);
      if (!started.ok) return started;
      const { action, differences, remarks, runId } = started.value;
      return ok({ action: action === 'removed' ? 'changed' : action, differences, remarks, ...defined({ runId }) });
    },
  } satisfies SomeHandlers;
}

export function serviceFormRoute(app: App, backend: Backend): void {
  readerRoute(app, consoleRoutes.service, 'read the definition of a service', (context) => {
    const name = context.req.query('name');
    const service = name === undefined ? undefined : definedService(context.var.access, name);
    if (service?.ok === false) return refuse(context, service);
    return context.json({
      options: formFields,
      epoch: backend.node.cib.version.epoch,
      ...defined({ service: service?.value }),
    } satisfies ServiceForm);
  });
}
