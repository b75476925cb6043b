/** Shows the running cluster's CIB with numeric node ids, to a tool that prints and edits it as XML. */
import { applyChange, type Cib, diff } from '@systole/cib';
import type { CommandContext } from './command-context.ts';
import { isOffline } from './input-cib.ts';
import { withNumericNodeIds, withStoredNodeIds } from './numeric-id.ts';
import type { Program } from './program.ts';

export const withNumericView = (program: Program): Program => ({
  ...program,
  run: (call, context) => program.run(call, isOffline(context) ? context : numericView(context)),
});

function numericView(context: CommandContext): CommandContext {
  let latest: { readonly stored: Cib; readonly shown: Cib } | undefined;
  const view = (): NonNullable<typeof latest> => {
    const stored = context.cib;
    return latest?.stored === stored ? latest : (latest = { stored, shown: withNumericNodeIds(stored) });
  };
  return {
    ...context,
    get cib() {
      return view().shown;
    },
    request(request) {
      if (request.type !== 'change') return context.request(request);
      const { stored, shown } = view();
      if (shown === stored) return context.request(request);
      const edited = applyChange(shown, request.change);
      if (!edited.ok)
        return Promise.resolve({ ok: false, code: 'conflict', message: 'the CIB has changed in the meantime' });
      return context.request({ ...request, change: diff(stored, withStoredNodeIds(edited.value, stored)) });
    },
  };
}
