/** Recognizes a stop that succeeded only because the service was killed, from its exit reason. */
import type { AgentResult } from '@systole/kernel';

/** `ra/drivers/systemd-unit` writes it. */
const prefix = 'forced stop: ';

export const isForcedStop = ({ exitCode, exitReason }: AgentResult): boolean =>
  exitCode === 0 && exitReason?.startsWith(prefix) === true;
