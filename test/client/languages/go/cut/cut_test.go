// Reads RangeStream, pauses until its input ends, reads on, and prints the code with which the stream fails.
package cut

import (
	"flag"
	"fmt"
	"io"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
)

var endpoint = flag.String("endpoint", "", "host:port")

func TestCutAnswer(t *testing.T) {
	connection, err := grpc.NewClient(*endpoint, grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	request := &etcdserverpb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")}
	stream, err := etcdserverpb.NewKVClient(connection).RangeStream(t.Context(), request)
	require.NoError(t, err)
	_, err = stream.Recv()
	require.NoError(t, err)
	fmt.Println("paused")
	io.Copy(io.Discard, os.Stdin)
	for err == nil {
		_, err = stream.Recv()
	}
	fmt.Printf("code %d\n", status.Code(err))
}
