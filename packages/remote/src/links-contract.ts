/** Inputs, effects and dependencies of `RemoteLinks`. */
import type { Cib } from '@systole/cib';
import type { CrmInput, RemoteCommand, RemoteTerm } from '@systole/crm';
import type { AskConnection, LrmInput } from '@systole/lrm';
import type { RemoteLinkEffect, RemoteLinkInput } from './remote-link.ts';

export type LinksInput =
  | AskConnection
  | { readonly type: 'relay'; readonly node: string; readonly term: string; readonly order: RemoteCommand }
  | { readonly type: 'acknowledge'; readonly node: string; readonly number: number }
  | { readonly type: 'releaseRemotes'; readonly node?: string; readonly reason: string }
  | RemoteLinkInput
  | { readonly type: 'lookAround' };

export type LinksEffect =
  | RemoteLinkEffect
  | { readonly type: 'toCrm'; readonly input: Extract<CrmInput, { type: 'remoteTold' | 'remoteReached' }> }
  | {
      readonly type: 'toLrm';
      readonly input: Extract<LrmInput, { type: 'connectionAnswered' | 'connectionLost' | 'hint' }>;
    }
  | { readonly type: 'wake'; readonly delayMs: number };

export interface LinksParts {
  readonly self: string;
  readonly cib: () => Cib;
  readonly termOf: (node: string) => RemoteTerm | undefined;
  /** Whether this member may hold connections: it has quorum, or `no-quorum-policy` is `ignore`. */
  readonly mayHold: () => boolean;
}
