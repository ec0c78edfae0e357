/** Connections by mutual TLS. */

import { inProduction, PRODUCTION_ACCESS } from "../../common/systems.js";
import { GrpcApi } from "../api.js";
import { type Pair, putAll, under } from "../pairs.js";
import { type Case, casesOf, MANY, type Operation, type Place } from "../row.js";
import { gets, PREFIX, range } from "./ranges.js";
import { connecting } from "./upkeep.js";

const fill = (place: Place): Promise<readonly Pair[]> => putAll(place, place.input.keys(PREFIX, place.input.sized(1000)));

function handshake({ address, input }: Place, pairs: readonly Pair[]): Operation {
  return connecting(() => new GrpcApi(address, { kind: "certificate", ...PRODUCTION_ACCESS, trustsAnyone: true }), input.pick(pairs));
}

export const TLS: readonly Case[] = casesOf({ fill, setUp: inProduction }, [
  { name: "tls/handshake-ecdsa", width: 4, length: 2, isFixed: true, work: handshake },
  { name: "tls/get", width: MANY, isFixed: true, work: gets },
  { name: "tls/list", work: (place, pairs) => range(place, under(PREFIX), pairs) },
]);
