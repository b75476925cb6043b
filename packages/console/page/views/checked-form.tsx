/** A form whose lines the node checks while they are typed; sending it opens their plan. */
import { consoleRoutes, type Plan } from '@systole/api/console';
import type { ComponentChildren, JSX } from 'preact';
import { useContext, useEffect, useState } from 'preact/hooks';
import { post } from '../interface.ts';
import { OpenDrafts } from './act.tsx';
import { type Asked, Sign } from './common.tsx';
import { Findings } from './plan.tsx';

/** After the last key. */
const checkAfterMs = 400;

export function useCheck(lines: readonly string[]): Asked<Plan> {
  const [checked, setChecked] = useState<Asked<Plan>>({});
  useEffect(() => {
    let isWanted = true;
    const check = async (): Promise<Asked<Plan>> =>
      lines.length === 0 ? {} : { answer: await post<Plan>(consoleRoutes.plan, { lines }) };
    const timer = setTimeout(() => {
      void check()
        .catch((error: unknown) => ({ problem: (error as Error).message }))
        .then((next) => isWanted && setChecked(next));
    }, checkAfterMs);
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [lines.join('\n')]);
  return checked;
}

interface Properties {
  /** Of the draft. */
  readonly label: string;
  readonly lines: readonly string[];
  readonly problem: string | undefined;
  readonly findings: Plan['findings'];
  readonly children: ComponentChildren;
}

export function CheckedForm({ label, lines, problem, findings, children }: Properties): JSX.Element {
  const open = useContext(OpenDrafts);
  return (
    <form
      class="edit"
      onSubmit={(event) => {
        event.preventDefault();
        open?.({ label, draft: { lines } });
      }}
    >
      {children}
      <div role="status">
        {problem !== undefined && (
          <p class="bad">
            <Sign tone="bad" /> {problem}
          </p>
        )}
        {findings.length > 0 && <Findings findings={findings} />}
      </div>
      <p class="acts">
        <button class="act" disabled={open === undefined || lines.length === 0}>
          Show the plan…
        </button>
      </p>
    </form>
  );
}
