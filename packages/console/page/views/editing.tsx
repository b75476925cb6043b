/** What a user has typed into an editor. Updates from the cluster never replace it; the node merges it with them. */
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { StatusLine } from '../components/status.tsx';
import type { Edits } from '../model/form-lines.ts';

/** The edited object, as the configuration of one epoch has it. */
interface Version<Value> {
  readonly value: Value;
  readonly epoch: number;
}

export interface Editing<Value> {
  /** The live version until the user types, and from then on the one at which they began. */
  readonly base: Version<Value>;
  readonly edits: Edits;
  /** The fields of a draft that tell the node how to merge it. */
  readonly merging: { readonly base: number; readonly overwrites?: true };
  readonly isOutdated: boolean;
  readonly change: (edits: Edits) => void;
  readonly discard: () => void;
  /** Lets the values that the user has changed replace those of the live version. A later change of it is a conflict again. */
  readonly overwrite: () => void;
}

type Typed<Value> = Pick<Editing<Value>, 'base' | 'edits'> & { readonly overwritten?: string };

/** The input of the form that the sign-in screen has replaced. It may contain secrets, so it stays in memory, for its user only. */
let interrupted: { readonly url: string; readonly typed: Typed<unknown> | undefined } | undefined;
let owner: string | undefined;

/** Forgets the interrupted input, unless it belongs to this user. */
export function forgetInput(user: string): void {
  if (user !== owner) interrupted = undefined;
  owner = user;
}

const currentUrl = (): string => location.pathname + location.search;

function useTyped<Value>() {
  const state = useState(interrupted?.url === currentUrl() ? (interrupted.typed as Typed<Value>) : undefined);
  const latest = useRef<typeof interrupted>(undefined);
  latest.current = { url: currentUrl(), typed: state[0] };
  useLayoutEffect(() => {
    interrupted = undefined;
    // A form that the user leaves disappears only after the URL has changed.
    return () => void (interrupted = latest.current?.url === currentUrl() ? latest.current : undefined);
  }, []);
  return state;
}

export function useEditing<Value>(live: Version<Value>): Editing<Value> {
  const [typed, setTyped] = useTyped<Value>();
  const { base = live, edits = {}, overwritten } = typed ?? {};
  const overwrites = overwritten === JSON.stringify(live.value);
  return {
    base,
    edits,
    merging: { base: base.epoch, ...(overwrites && { overwrites }) },
    isOutdated: !overwrites && JSON.stringify(base.value) !== JSON.stringify(live.value),
    change: (more) => setTyped((last) => ({ base: live, ...last, edits: { ...last?.edits, ...more } })),
    discard: () => setTyped(undefined),
    overwrite: () => setTyped({ base, edits, overwritten: JSON.stringify(live.value) }),
  };
}

export const ConcurrentChange = ({
  discard,
  overwrite,
}: Pick<Editing<unknown>, 'discard' | 'overwrite'>): JSX.Element => (
  <div class="callout warning stack">
    <StatusLine tone="warning">
      Someone else has changed this since you began editing. Both changes are kept, unless they concern the same value.
    </StatusLine>
    <div class="actions">
      <button type="button" class="button" onClick={discard}>
        Discard my input
      </button>
      <button type="button" class="button" onClick={overwrite}>
        Overwrite with my input
      </button>
    </div>
  </div>
);
