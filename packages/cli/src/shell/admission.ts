/** The shell's side of admission control. The daemon decides; only dry runs and copies of the CIB are checked here. */
import type { AdmissionFacts } from '@systole/admission/admit-change';
import type { Finding, Override } from '@systole/api';
import type { Cib, Origin } from '@systole/cib';
import { defined, formatDiagnostic, SystoleError } from '@systole/kernel';
import type { Context } from './context.ts';

export const overrideOf = ({ options }: Context): Override | undefined => (options.isForced ? 'force' : undefined);

export function printWarnings(context: Context, warnings: readonly Finding[] = []): void {
  for (const warning of warnings) context.remark(formatDiagnostic(warning));
}

/** Returns the warnings. @throws SystoleError with the error that the daemon would return. */
export async function admitLocally(
  before: Cib,
  after: Cib,
  override: Override | undefined,
  origin?: Origin,
): Promise<readonly Finding[]> {
  const [{ admitChange }, { limited, refusalOf }, { agentMetadata, localValidator }] = await Promise.all([
    import('@systole/admission/admit-change'),
    import('@systole/admission/refusal'),
    import('../host/installed-agents.ts'),
  ]);
  const facts: AdmissionFacts = {
    now: Date.now(),
    agents: agentMetadata,
    validate: localValidator(),
    ...defined({ override, source: origin && { origin } }),
  };
  const admission = admitChange(before, after, facts);
  const refusal = refusalOf(admission);
  if (refusal !== undefined) throw new SystoleError(refusal.code, refusal.message, { details: refusal.details });
  return limited(admission.warnings);
}
