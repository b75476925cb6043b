/** Routes for the analysis of which single failures the cluster would survive. */
import { ok } from '@systole/kernel';
import type { Backend } from '../request/backend.ts';
import type { SomeHandlers } from '../request/dispatch.ts';
import { withCheckOutput } from '../request/quoted-checks.ts';
import { checkStandbys, previewResilience } from '../request/standby-checks.ts';

/** How long a response waits for the output of failing checks. */
const outputWaitMs = { background: 1000, wait: 5000 };

export const resilienceHandlers = (backend: Backend) =>
  ({
    getResilience: async ({ access, query }) => {
      const mode = query.wait === 'false' ? 'background' : 'wait';
      if (mode === 'wait') await checkStandbys(backend);
      const { resilience } = backend.status;
      const result = await (query.analyze === 'false' ? resilience.withoutAnalysis() : resilience.current(mode));
      return ok(access.readsOutput ? await withCheckOutput(backend, result, outputWaitMs[mode]) : result);
    },
    previewResilience: async ({ body }) => ok(await previewResilience(backend, body)),
  }) satisfies SomeHandlers;
