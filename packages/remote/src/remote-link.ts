/** What a member's host does for its links to remote nodes. Messages are JSON. */

export type RemoteLinkInput =
  | { readonly type: 'remoteOpened'; readonly link: number }
  | { readonly type: 'remoteReceived'; readonly link: number; readonly message: unknown }
  /** It is over, or was never made. `isRefused`: the machine itself says that nobody listens there. */
  | { readonly type: 'remoteClosed'; readonly link: number; readonly reason: string; readonly isRefused?: boolean }
  /** The answer to `remoteAsks`. */
  | { readonly type: 'said'; readonly node: string; readonly id: string; readonly answer: unknown };

export type RemoteLinkEffect =
  /** Answer with `remoteOpened`, or `remoteClosed`. */
  | {
      readonly type: 'dialRemote';
      readonly link: number;
      readonly node: string;
      readonly server: string;
      readonly port: number;
    }
  | { readonly type: 'sendRemote'; readonly link: number; readonly message: object }
  | { readonly type: 'closeRemote'; readonly link: number }
  /** An agent on the remote node asks something of the cluster. Answer with `said`. */
  | { readonly type: 'remoteAsks'; readonly node: string; readonly id: string; readonly call: unknown };
