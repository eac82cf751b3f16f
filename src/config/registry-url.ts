/** Parses the address and the credentials of a schema registry. Messages repeat neither, because of the password. */

export interface RegistrySettings {
  /** Without credentials, and without a slash at the end. */
  readonly url: string;
  /** The value of the `Authorization` header. */
  readonly authorization?: string;
}

/** Returns undefined if no registry is configured. */
export function readRegistry(text: string, token: string): RegistrySettings | { readonly fault: string } | undefined {
  if (text === '') return undefined;
  if (!/^https?:\/\/[^?#]+$/.test(text) || !URL.canParse(text) || new URL(text).pathname.includes('@'))
    return { fault: 'expected http://HOST:PORT or https://USER:PASSWORD@HOST/PATH; write a / in the password as %2F' };
  const { origin, pathname, username, password } = new URL(text);
  const url = origin + pathname.replace(/\/$/, '');
  if (!/^[!-~]*$/.test(token)) return { fault: 'the token may only contain visible ASCII characters' };
  if (username === '' && password === '') return token === '' ? { url } : { url, authorization: `Bearer ${token}` };
  if (token !== '') return { fault: 'give either USER:PASSWORD or a token, but not both' };
  try {
    const login = decodeURIComponent(`${username}:${password}`);
    return { url, authorization: `Basic ${Buffer.from(login).toString('base64')}` };
  } catch {
    return { fault: 'the user or password contains an invalid % escape: write a literal % as %25' };
  }
}
