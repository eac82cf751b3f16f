/**
 * Receives a scan's reply as encoded frames. The HTTP response and the command line's printer both implement it.
 *
 * A stream calls `begin`, then `page` and `progress` in any order, then exactly one of `end` and `error`. A single-page
 * reply calls only `page`. Until the first call, a refusal can still become an HTTP status. A sink leaves out what it
 * has no use for.
 */
export interface ScanSink {
  /** The first frame. */
  begin?(frame: Uint8Array): void;
  /** One page: a frame, or the whole body of a single-page reply. */
  page(frame: Uint8Array): void;
  /**
   * Like `page`, for a page in shared memory. Call `giveBack` once nothing reads `frame` any more, because another scan
   * then overwrites it. A sink without this method gets only pages that it may keep.
   */
  borrowPage?(frame: Uint8Array, giveBack: () => void): void;
  progress?(frame: Uint8Array): void;
  /** The last frame of a complete reply. */
  end?(frame: Uint8Array): void;
  /** The last frame of a reply that met damage or lost its worker. */
  error?(frame: Uint8Array): void;
  /** False while the receiver is behind. It then gets no progress frames. */
  readonly isDrained?: boolean;
  /**
   * Resolves as soon as the receiver is ready for more, or has disconnected. It is awaited between slices, so a slow
   * receiver pauses only its own scan and occupies no worker.
   */
  drained?(): Promise<void>;
}
