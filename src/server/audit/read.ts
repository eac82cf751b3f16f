/** What an audit line says about a read (docs/operating/audit.md). The members are named as in the line's JSON. */

/** Who reads. */
export interface Reader {
  /** The name of a key, a token's user, a Kafka user or a certificate's subject. It is null if Winnow can't know it. */
  readonly caller: string | null;
  /**
   * How the caller authenticated. If `caller` is null, `unknown` means a login that Winnow can't read or has refused,
   * and `none` means no login at all.
   */
  readonly login: 'key' | 'token' | 'sasl' | 'certificate' | 'unknown' | 'none';
  /** The IP address of the connection's other end. */
  readonly address: string;
  /** What the header `X-Forwarded-For` claims. */
  readonly forwarded_for?: string | undefined;
}

/** One reader and one topic. No member may hold a record's content or a filter's text. */
export interface Read extends Reader {
  /** The label of an HTTP route, or `kafka` for the Kafka proxy. */
  readonly via: string;
  readonly stream?: string | undefined;
  /** The topic that stores the records. For a view, that is its source topic. */
  readonly topic?: string | undefined;
  readonly view?: string | undefined;
  readonly broker?: string | undefined;
  readonly store?: string | undefined;
  /** For a request that names files by path. `file` is set unless `folder` is a partition's folder. */
  readonly folder?: string | undefined;
  readonly file?: string | undefined;
  /** True for bytes that the caller has sent. */
  readonly inline?: true | undefined;
  /** True if one request read files from several sources. Each source's line then has the request's total counts. */
  readonly mixed?: true | undefined;
  readonly group?: string | undefined;
  readonly client_id?: string | undefined;
  /** The digest of the filter that ran on `topic`. For a view, that is the view's filter. */
  readonly filter_digest?: string | undefined;
  /** The digest of the caller's filter, if that ran on the records that a view delivers. */
  readonly own_filter_digest?: string | undefined;
  /** True if a search selected what the caller's filter rejects. */
  readonly inverted?: true | undefined;
  /** `ok`, or the refusal's error code. Records that were delivered count under `ok`, even if the read fails later. */
  readonly outcome: string;
}
