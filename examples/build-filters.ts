/** Builds a filter in each JSON language, as the `filters` of a scan. New filters are shorter with the `cel` template. */
import { iii, laser, net } from 'winnow/client';

export const entries = [
  {
    id: 'storms',
    dialect: 'laser',
    filter_text: laser.laserText({
      codec: 'json',
      expr: laser.all(laser.pred('mode', 'eq', laser.string('safe')), laser.header('severity', 'gte', laser.int(2))),
    }),
  },
  {
    id: 'errors',
    dialect: 'net',
    filter_text: net.netText(new net.NetFilterBuilder().eq('level', 'error').eq('attempt', 3).buildAnd()),
  },
  {
    id: 'orders',
    dialect: 'iii',
    filter_text: iii.iiiFilter({ 'input.items': { $any: { '@.sku': { $eq: 'A-1' }, '@.qty': { $gte: 10 } } } }),
  },
];
