/** A form that the node validates as the user types. Submitting it opens the preview. */
import { consoleRoutes, type Plan } from '@systole/api/console';
import type { ComponentChildren, JSX } from 'preact';
import { useContext, useEffect, useState } from 'preact/hooks';
import { post } from '../api.ts';
import { OpenActionContext } from '../components/action.tsx';
import { StatusLine } from '../components/status.tsx';
import { Message } from '../components/text.tsx';
import type { Loaded } from '../hooks.ts';
import { Findings } from './plan.tsx';

/** Delay after the last keystroke. */
const checkAfterMs = 400;

export function useCheck(lines: readonly string[]): Loaded<Plan> {
  const [checked, setChecked] = useState<Loaded<Plan>>({});
  useEffect(() => {
    let isCurrent = true;
    const check = async (): Promise<Loaded<Plan>> =>
      lines.length === 0 ? {} : { data: await post<Plan>(consoleRoutes.plan, { lines }) };
    const timer = setTimeout(() => {
      void check()
        .catch((error: unknown) => ({ error: (error as Error).message }))
        .then((next) => isCurrent && setChecked(next));
    }, checkAfterMs);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [lines.join('\n')]);
  return checked;
}

interface Props {
  /** The title of the preview. */
  readonly label: string;
  readonly lines: readonly string[];
  readonly problem: string | undefined;
  readonly findings: Plan['findings'];
  readonly children: ComponentChildren;
}

export function CheckedForm({ label, lines, problem, findings, children }: Props): JSX.Element {
  const open = useContext(OpenActionContext);
  return (
    <form
      class="stack"
      onSubmit={(event) => {
        event.preventDefault();
        open?.({ label, draft: { lines } });
      }}
    >
      {children}
      <div role="status">
        {problem !== undefined && (
          <StatusLine tone="error">
            <Message text={problem} />
          </StatusLine>
        )}
        {findings.length > 0 && <Findings findings={findings} />}
      </div>
      <div class="actions">
        <button class="button primary" disabled={open === undefined || lines.length === 0}>
          Preview changes
        </button>
      </div>
    </form>
  );
}
