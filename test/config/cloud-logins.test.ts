/** `sasl=aws-iam` and `assertion_file` in a broker's URL. */
import { expect, it } from 'vitest';
import { anchorBrokerUrl, type BrokerSettings, readBrokerUrl } from '../../src/config/broker-url.js';
import { publicBrokerUrl } from '../../src/config/public-url.js';

const MSK = 'b-1.shop.a1.c2.kafka.eu-west-1.amazonaws.com:9098';
const ASSERTION = 'sasl=oauthbearer&assertion_file=/jwt';

it.each([
  [`kafkas://${MSK}?sasl=aws-iam`, 'eu-west-1'],
  ['kafkas://boot-a1.c1.kafka-serverless.us-east-2.amazonaws.com:9098?sasl=aws-iam', 'us-east-2'],
  ['kafkas://b-1.shop.a1.c2.kafka.cn-north-1.amazonaws.com.cn:9098?sasl=aws-iam', 'cn-north-1'],
  ['kafkas://b-1.kafka.us-east-1.c2.KAFKA.EU-WEST-1.amazonaws.com.:9098?sasl=AWS-IAM', 'eu-west-1'],
  [`kafkas://${MSK}?sasl=aws-iam&region=us-east-1`, 'us-east-1'],
  ['kafka://localhost,[::1]?sasl=aws-iam&region=eu-west-1', 'eu-west-1'],
])('%s is in %s, also as the address that callers are shown', (url, region) => {
  const settings = readBrokerUrl(url) as BrokerSettings;
  expect(settings.login).toEqual({ mechanism: 'aws-iam', region });
  expect(readBrokerUrl(publicBrokerUrl(settings))).toEqual(settings);
});

it.each([
  [`kafka://${MSK}?sasl=aws-iam`, 'needs TLS'],
  ['kafka://localhost,host?sasl=aws-iam&region=eu-west-1', 'needs TLS'],
  ['kafkas://b.kafka.eu-west-1.amazonaws.com.example?sasl=aws-iam', 'add region='],
  [`kafkas://${MSK},${MSK.replace('west', 'north')}?sasl=aws-iam`, 'add region='],
  ['kafkas://host?sasl=aws-iam&region=example.com/', 'only letters, digits and hyphens'],
  ['kafkas://host?sasl=aws-iam&region=', 'only letters, digits and hyphens'],
  ['kafkas://host?sasl=aws-iam&region=s3', 'neither s3'],
  ['kafkas://host?sasl=aws-iam&region=S3-eu-west-1', 'neither s3'],
  ['kafkas://host?sasl=aws-iam&region=xn--a', 'nor xn--'],
  ['kafkas://b.kafka.s3.amazonaws.com?sasl=aws-iam', 'add region='],
  ['kafkas://host?region=eu-west-1', 'region needs sasl=aws-iam'],
  [`kafkas://${MSK}?sasl=AWS_MSK_IAM`, 'write sasl=aws-iam'],
  [`kafkas://key:hunter2@${MSK}?sasl=aws-iam`, 'takes no USER'],
  [`kafkas://${MSK}?sasl=aws-iam&token_file=/token`, 'needs sasl=oauthbearer'],
  [`kafka://app@host?${ASSERTION}&token_url=https://login.example`, 'assertion_file needs TLS'],
  [`kafka://app@localhost?${ASSERTION}&token_url=http://login.example`, 'must start with https://'],
  [`kafkas://app:hunter2@host?${ASSERTION}&token_url=https://login.example`, 'without a secret'],
  [`kafkas://host?${ASSERTION}&token_file=/token`, 'needs token_url'],
])('%s is refused', (url, fault) => {
  expect({ ...readBrokerUrl(url), inClientFile: undefined }).toEqual({ fault: expect.stringContaining(fault) });
});

it('finds a relative assertion_file beside the settings', () => {
  const url = 'kafkas://app@host?sasl=oauthbearer&token_url=https://login.example&assertion_file=jwt';
  const login = { source: { client: 'app', assertionFile: '/etc/winnow/jwt' } };
  expect(readBrokerUrl(anchorBrokerUrl(url, '/etc/winnow'))).toMatchObject({ login });
});
