/** The network I/O that a member's host performs for its links to remote nodes. Messages are JSON. */

export type RemoteLinkInput =
  /** The machine has accepted the TCP connection, which its kernel does however busy the executor is. */
  | { readonly type: 'remoteAccepted'; readonly link: number }
  | { readonly type: 'remoteOpened'; readonly link: number }
  | { readonly type: 'remoteReceived'; readonly link: number; readonly message: unknown }
  /**
   * The link was closed or could not be opened. `isRefused` means that the machine is up but refused the connection.
   */
  | { readonly type: 'remoteClosed'; readonly link: number; readonly reason: string; readonly isRefused?: boolean }
  /** The reply to `remoteAsks`. */
  | { readonly type: 'said'; readonly node: string; readonly id: string; readonly answer: unknown };

export type RemoteLinkEffect =
  /** Opens a link, without a timeout. Reply with `remoteAccepted` and `remoteOpened`, or with `remoteClosed`. */
  | {
      readonly type: 'dialRemote';
      readonly link: number;
      readonly node: string;
      readonly server: string;
      readonly port: number;
    }
  | { readonly type: 'sendRemote'; readonly link: number; readonly message: object }
  | { readonly type: 'closeRemote'; readonly link: number }
  /** An agent on the remote node has called a Pacemaker-compatible program. Reply with `said`. */
  | { readonly type: 'remoteAsks'; readonly node: string; readonly id: string; readonly call: unknown };
