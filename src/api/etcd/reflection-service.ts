/** Server reflection: tells tools such as grpcurl which services there are, and gives them the proto files, from the generated code. */

import { type DescFile, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { nestedTypes } from "@bufbuild/protobuf/reflect";
import { FileDescriptorProtoSchema } from "@bufbuild/protobuf/wkt";
import type { StreamHandler } from "../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import {
  ServerReflection,
  type ServerReflectionRequest,
  ServerReflectionRequestSchema,
  ServerReflectionResponseSchema,
} from "../gen/etcd/reflection_pb.ts";
import { FILES, SERVICE_NAMES } from "../rpc/catalog.ts";
import { answering } from "../rpc/handlers.ts";
import { decode, encode } from "../rpc/messages.ts";
import { type Rpc, streaming } from "../rpc/rpc.ts";

/** Both versions have the same messages. */
export function reflectionService(): readonly Rpc[] {
  const info: StreamHandler = (stream) => {
    stream.onMessage((message) =>
      answering(stream, () => {
        const originalRequest = decode(ServerReflectionRequestSchema, message);
        const response = { validHost: originalRequest.host, originalRequest, messageResponse: answerTo(originalRequest) };
        if (!stream.send(encode(ServerReflectionResponseSchema, response))) {
          stream.end(GRPC_STATUS.RESOURCE_EXHAUSTED, "Too many answers wait to be read.");
        }
      }),
    );
    stream.onHalfClose(() => stream.end());
  };
  const v1 = streaming(ServerReflection.method.serverReflectionInfo, { access: "everybody", needs: "nothing" }, info);
  return [v1, { ...v1, path: v1.path.replace(".v1.", ".v1alpha.") }];
}

type Answer = NonNullable<MessageInitShape<typeof ServerReflectionResponseSchema>["messageResponse"]>;

function answerTo({ messageRequest }: ServerReflectionRequest): Answer {
  switch (messageRequest.case) {
    case "listServices":
      return { case: "listServicesResponse", value: { service: SERVICE_NAMES.map((name) => ({ name })) } };
    case "fileByFilename":
      return answerWith(ALL_FILES.find((file) => `${file.name}.proto` === messageRequest.value));
    case "fileContainingSymbol":
      return answerWith(ALL_FILES.find((file) => contains(file, messageRequest.value)));
    default:
      return answerWith(undefined); // no file here has extensions
  }
}

/** A file and those that it imports, each once and after all that need it. */
function withImports(file: DescFile): readonly DescFile[] {
  return [file, ...file.dependencies.flatMap(withImports)].filter((one, at, all) => all.lastIndexOf(one) === at);
}

const ALL_FILES: readonly DescFile[] = [...new Set(FILES.flatMap(withImports))];

/** Whether `symbol` is a type or service of the file, or a member of one. */
function contains(file: DescFile, symbol: string): boolean {
  return [...nestedTypes(file)].some(({ typeName }) => symbol === typeName || symbol.startsWith(`${typeName}.`));
}

function answerWith(file: DescFile | undefined): Answer {
  if (file === undefined) {
    return {
      case: "errorResponse",
      value: { errorCode: GRPC_STATUS.NOT_FOUND, errorMessage: "This server has no file or symbol of that name." },
    };
  }
  const fileDescriptorProto = withImports(file).map(({ proto }) => toBinary(FileDescriptorProtoSchema, proto));
  return { case: "fileDescriptorResponse", value: { fileDescriptorProto } };
}
