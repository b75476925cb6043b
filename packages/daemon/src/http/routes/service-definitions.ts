/** The routes that read the definition of a service, and that make a service match one. The console serves them too. */
import { consoleRoutes, type DefinedService, type ServiceForm } from '@systole/api';
import { outcomeOfRun, procedureOfRun } from '@systole/cib';
import { defined, ok, SystoleError } from '@systole/kernel';
import { withoutSecrets } from '@systole/services/definition/differences';
import { manualEdits } from '@systole/services/definition/manual-edits';
import { optionKeys, serviceOptions } from '@systole/services/definition/options';
import { loadService } from '@systole/services/definition/stored';
import { nameProblem, parseDefinition } from '@systole/services/definition/validation';
import { serviceNamed } from '@systole/services/parts';
import type { Backend } from '../request/backend.ts';
import type { CallerAccess } from '../request/caller-access.ts';
import { addRoute, type Outcome, type SomeHandlers } from '../request/dispatch.ts';
import type { DraftPermissions } from '../request/draft-actions.ts';
import { type App, type AppContext, refuse } from '../request/respond.ts';

/** The caller must be allowed to read everything. One who may not change the service sees no value of a variable. */
function definedService(access: CallerAccess, name: string): Outcome<DefinedService> {
  const { configuration } = access.cib();
  try {
    const service = serviceNamed(configuration, name);
    const loaded = loadService(configuration, service);
    return ok({
      name,
      definition: withoutSecrets(loaded.current),
      manualEdits: manualEdits(configuration, service, loaded),
    });
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    return { ok: false, code: error.code, message: error.message };
  }
}

export function serviceDefinitionHandlers(backend: Backend) {
  return {
    getServiceDefinition: ({ query, access }) => definedService(access, query.name ?? ''),
    matchService: ({ body, access }) => {
      const { definition, problems } = parseDefinition(body.definition);
      const texts = [nameProblem(body.name) ?? [], problems.map(({ text }) => text)].flat();
      if (texts.length > 0) return { ok: false, code: 'invalid', message: texts.join('\n'), details: { problems } };
      return backend.services.match({ ...body, definition }, access.caller.user);
    },
  } satisfies SomeHandlers;
}

function formOf(
  backend: Backend,
  access: CallerAccess,
  { name, run = '' }: Readonly<Record<string, string | undefined>>,
): Outcome<ServiceForm> {
  const service =
    access.refusalToReadAll('read the definition of a service') ??
    (name === undefined ? undefined : definedService(access, name));
  if (service?.ok === false) return service;
  const { status } = backend.node.cib;
  const procedure = procedureOfRun(status, run);
  return ok({
    options: optionKeys.map((key) => ({ key, ...serviceOptions[key] })),
    ...defined({
      service: service?.value,
      step: procedure?.failure ?? procedure?.step,
      outcome: outcomeOfRun(status, run),
    }),
  });
}

/** A definition runs programs as root, and so do the checks of a dry run. Both therefore need every right that a session can have. */
export function serviceFormRoutes(
  app: App,
  backend: Backend,
  permissionsOf: (context: AppContext) => DraftPermissions,
): void {
  app.get(consoleRoutes.service, (context) => {
    const outcome = formOf(backend, context.var.access, context.req.query());
    return outcome.ok ? context.json(outcome.value) : refuse(context, outcome);
  });
  const { matchService } = serviceDefinitionHandlers(backend);
  const message = `configuration changes are disabled in the console on ${backend.node.self}: run systole console enable --may configure`;
  addRoute(
    app,
    'matchService',
    (call) => {
      const { may, refusal } = permissionsOf(call.context);
      return refusal ?? (may === 'configure' ? matchService(call) : { ok: false, code: 'refused', message });
    },
    consoleRoutes.matchService,
  );
}
