/**
 * Finds the blocks of a PEM text (RFC 7468) as people paste it: indented, joined without a line end, or with spaces or
 * `\n` for its line ends. OpenSSL would skip such a block or stop at it, without an error.
 *
 * Invariant: a block that is commented out, with `#` or any other text before its BEGIN, is never returned as usable.
 */

export interface PemBlock {
  /** Such as `CERTIFICATE`. It is undefined for an END that has no BEGIN. */
  readonly label: string | undefined;
  /** Counts from 1. */
  readonly line: number;
  readonly base64: string;
  /** The block in the strict form that OpenSSL reads. Its content may still be cut off, which only parsing shows. */
  readonly text: string;
  readonly isEncrypted: boolean;
}

const BEGIN = /(?=-----)(?<=(?:^|-----)[\s"']*)-----BEGIN ([\w ]+)-----/;
/** The headers of a key that is encrypted in OpenSSL's traditional way. */
const CIPHER = /(?:\s*Proc-Type: 4,ENCRYPTED\s+(DEK-Info: \S+))?/;
const END = /-----END [\w ]+-{0,5}/;
/** An END line whose hyphens were replaced by a word processor or a web page, or partly lost. */
const MANGLED_END = /\p{Pd} ?END [\w ]{0,20}(?:CERTIFICATE|KEY) ?\p{Pd}/u;
const BLOCK = new RegExp(
  `${BEGIN.source}${CIPHER.source}([^-]*)(?:${END.source})?|${END.source}|${MANGLED_END.source}`,
  'gmu',
);

export function pemBlocks(content: string): PemBlock[] {
  // PowerShell's `>>` appends UTF-16 to any file, so every other byte of such a block is zero.
  const plain = content.replaceAll('\0', '').replaceAll(/^[ \t]*#.*|\\[rn]/gm, ' ');
  let [line, countedTo] = [1, 0];
  return Array.from(plain.matchAll(BLOCK), ({ 1: label, 2: cipher, 3: body = '', index }) => {
    line += plain.slice(countedTo, index).split('\n').length - 1;
    countedTo = index;
    const base64 = body.replaceAll(/\s/g, '');
    const headers = cipher === undefined ? '' : `Proc-Type: 4,ENCRYPTED\n${cipher}\n\n`;
    const text = `-----BEGIN ${label}-----\n${headers}${base64.replaceAll(/.{1,64}/g, '$&\n')}-----END ${label}-----\n`;
    return { label, line, base64, text, isEncrypted: cipher !== undefined || label === 'ENCRYPTED PRIVATE KEY' };
  });
}

export function isCertificate({ label = '' }: PemBlock): boolean {
  return /^(TRUSTED |X509 )?CERTIFICATE$/.test(label);
}

export function isRevocationList({ label }: PemBlock): boolean {
  return label === 'X509 CRL';
}

export function isPrivateKey({ label = '' }: PemBlock): boolean {
  return label.endsWith('PRIVATE KEY');
}

/** For a message, as in `the CERTIFICATE at line 12`. */
export function blockName({ label, line }: PemBlock): string {
  return label === undefined
    ? `the block without a valid BEGIN line that ends at line ${line}`
    : `the ${label} at line ${line}`;
}
