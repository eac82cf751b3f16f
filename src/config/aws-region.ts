/** Validates AWS regions. A region becomes part of the host name for signed requests, so it must not hold a dot. */

/**
 * A label of a host name has at most 63 characters. The prefix `s3` is refused because `glue.s3.amazonaws.com` and
 * `sts.s3-eu-west-1.amazonaws.com` are S3 buckets that anybody may own. The prefix `xn--` is refused because URL
 * parsers decode such a label as Punycode.
 */
const REGION_PATTERN = /^(?!s3|xn--)[a-z0-9][a-z0-9-]{0,62}$/;
/** Only the end of the name counts, because a cluster's own name may contain another region. */
const MSK_HOST_PATTERN = /\.kafka(?:-serverless)?\.([^.]+)\.amazonaws\.com(?:\.cn)?\.?$/;

export const REGION_RULE =
  'a region has only letters, digits and hyphens, such as eu-west-1, and begins with neither s3 nor xn--';

/** Returns the name in lower case, or undefined if it breaks the {@link REGION_RULE}. */
export function readRegion(text: string): string | undefined {
  const region = text.toLowerCase();
  return REGION_PATTERN.test(region) ? region : undefined;
}

/** Finds `eu-west-1` in `b-1.shop.a1b2c3.c2.kafka.eu-west-1.amazonaws.com`. Undefined if the host isn't MSK's. */
export function regionOfMskHost(host: string): string | undefined {
  return readRegion(MSK_HOST_PATTERN.exec(host.toLowerCase())?.[1] ?? '');
}
