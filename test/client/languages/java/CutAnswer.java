import com.google.protobuf.ByteString;
import io.etcd.jetcd.api.KVGrpc;
import io.etcd.jetcd.api.RangeRequest;
import io.grpc.CallOptions;
import io.grpc.ManagedChannelBuilder;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;

/** Reads RangeStream, pauses until its input ends, reads on, and prints the code with which the stream fails. */
void main(String[] arguments) throws Exception {
  var channel = ManagedChannelBuilder.forTarget("dns:///" + arguments[0]).usePlaintext().build();
  // jetcd lacks RangeStream. Its responses are read as those of Range, whose fields do not matter here.
  var method = KVGrpc.getRangeMethod().toBuilder().setType(MethodType.SERVER_STREAMING).setFullMethodName("etcdserverpb.KV/RangeStream");
  var request = RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8("k")).setRangeEnd(ByteString.copyFromUtf8("l"));
  var stream = ClientCalls.blockingServerStreamingCall(channel, method.build(), CallOptions.DEFAULT, request.build());
  stream.next();
  IO.println("paused");
  System.in.readAllBytes();
  try {
    stream.forEachRemaining(response -> {});
  } catch (StatusRuntimeException error) {
    IO.println("code " + error.getStatus().getCode().value());
  }
  channel.shutdownNow();
}
