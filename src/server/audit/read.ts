/** What a line of the audit says about a read (docs/operating/audit.md). The members have the names of the line's. */

/** Who reads. */
export interface Reader {
  /** The name of a key, a token's user, a Kafka user or a certificate's subject. It is null if Winnow can't know it. */
  readonly caller: string | null;
  /**
   * What proves the name. Without a name, `unknown` is a login that Winnow can't read or has refused, and `none` is no
   * login at all.
   */
  readonly login: 'key' | 'token' | 'sasl' | 'certificate' | 'unknown' | 'none';
  /** The IP address of the connection's other end. */
  readonly address: string;
  /** What the header `X-Forwarded-For` claims. */
  readonly forwarded_for?: string | undefined;
}

/** One reader and one topic. No member may hold a record's content or a filter's text. */
export interface Read extends Reader {
  /** The label of an HTTP route, or `kafka` for the listener. */
  readonly via: string;
  readonly stream?: string | undefined;
  /** The topic that stores the records. For a view, that is its base. */
  readonly topic?: string | undefined;
  readonly view?: string | undefined;
  readonly broker?: string | undefined;
  readonly store?: string | undefined;
  /** Where the files are that a request names by their paths. `file` is set unless that is a partition's folder. */
  readonly folder?: string | undefined;
  readonly file?: string | undefined;
  /** True for bytes that the caller has sent. */
  readonly inline?: true | undefined;
  /** True if the request read files of several places in one pass. The line of each then has the counts of all. */
  readonly mixed?: true | undefined;
  readonly group?: string | undefined;
  readonly client_id?: string | undefined;
  /** Of the filter that ran on `topic`. For a view, that is the view's. */
  readonly filter_digest?: string | undefined;
  /** Of the caller's filter, if that ran on what a view delivers. */
  readonly own_filter_digest?: string | undefined;
  /** True if a search selected what the caller's filter rejects. */
  readonly inverted?: true | undefined;
  /** `ok`, or the code of the refusal. What a read delivered stays `ok`, however the read ends. */
  readonly outcome: string;
}
