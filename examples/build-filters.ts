/** Builds a filter in each JSON language, as the `filters` of a scan. New filters are shorter with the `cel` template. */
import { iii, laser, net } from 'winnow/client';

export const entries = [
  {
    id: 'storms',
    dialect: 'laser',
    filter_text: laser.laserText({
      codec: 'json',
      expr: laser.all(laser.pred('mode', 'eq', 'safe'), laser.header('severity', 'gte', 2)),
    }),
  },
  {
    id: 'errors',
    dialect: 'net',
    filter_text: net.netText(
      net.and(net.eq('level', 'error'), net.not(net.or(net.eq('attempt', 1), net.eq('attempt', 2)))),
    ),
  },
  {
    id: 'orders',
    dialect: 'iii',
    filter_text: iii.iiiFilter({ 'input.items': { $any: { '@.sku': { $eq: 'A-1' }, '@.qty': { $gte: 10 } } } }),
  },
];
