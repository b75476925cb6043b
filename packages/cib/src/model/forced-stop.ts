/** Recognizes a stop that succeeded only because the service was killed, from its exit reason. */
import type { AgentResult } from '@systole/kernel';

/** `forced_stop` in `ra/agents/ocf.sh` writes it. */
const prefix = 'forced stop: ';

export const isForcedStop = ({ exitCode, exitReason }: AgentResult): boolean =>
  exitCode === 0 && exitReason?.startsWith(prefix) === true;
